package fetch

import (
	"github.com/ottla-kafka/ottla/consumer/internal/ledger"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Reading is a chunk that is being read, with its open batch. It is valid until the next call of Reader.Next.
type Reading struct {
	It     record.Iterator // the batch that is open
	Header record.BatchHeader
	Cell   *Cell
	Chunk  *machine.Chunk
	From   int64 // records below this offset are skipped: a batch may begin with older ones
	Holds  Holds // which records of Take count as in progress
	// Skips has the records that Take passes over, because a former owner has committed their output. It may be nil.
	Skips *ledger.Filter

	item   *item  // its entry of the queue, for giveBack
	expect uint64 // the value of Cell.state in which this chunk is valid
	cursor cursor
	open   bool

	decompressed *block // of the open batch; nil if that is not compressed
	waited       bool   // for memory, so its turn ends with the open batch
}

// Holds says which delivered records count as in progress, so that they are not committed yet.
type Holds uint8

// The values of Holds.
const (
	HoldNothing Holds = iota // none: the consumer has no group
	HoldLast                 // the last one: taking a record marks the earlier ones as done
	HoldAll                  // all since Cell.MarkDone
)

// Take advances It to the next record to deliver. It returns false at the end of the batch, or if the partition was
// just revoked. Call Next then.
func (rd *Reading) Take() bool {
	for rd.It.Advance() {
		offset := rd.It.Offset()
		switch {
		case offset < rd.From:
			continue
		case rd.Skips != nil && rd.finished(offset):
			if !rd.pass(offset) {
				return false
			}
			continue
		case rd.Holds != HoldNothing:
			return rd.hold(offset, offset+1)
		}
		rd.Took(offset)
		return true
	}
	return false
}

func (rd *Reading) finished(offset int64) bool {
	key, _ := rd.It.KeyValue()
	return rd.Skips.Finished(offset, key)
}

// pass moves the position past a record that is not delivered. Like a transaction marker, it is not in progress, or a
// rebalance would wait for a transaction that the application has no reason to begin. It returns false after a seek.
func (rd *Reading) pass(offset int64) bool {
	before := rd.Cell.offset.Load()
	if rd.Void() {
		return false
	}
	rd.From = offset + 1
	return rd.Cell.offset.CompareAndSwap(before, offset+1)
}

// TakeAll is like Take, but delivers the whole rest of the open batch.
func (rd *Reading) TakeAll() bool {
	rd.It = record.Iterator{}
	if rd.Holds != HoldNothing {
		return rd.hold(max(rd.From, rd.Header.BaseOffset), rd.Header.LastOffset()+1)
	}
	rd.Took(rd.Header.LastOffset())
	return true
}

// hold marks the offsets in [from, end) as delivered and in progress. If the partition was just revoked, it undoes that
// and returns false, so that the drain sees no record in progress.
func (rd *Reading) hold(from, end int64) bool {
	if rd.Holds == HoldLast || !rd.Cell.InProgress() {
		rd.Cell.MarkInProgress(from)
	}
	rd.Took(end - 1)
	if rd.Void() {
		rd.Cell.offset.CompareAndSwap(end, from)
		rd.Cell.MarkDoneAt(from)
		return false
	}
	return true
}

// Took advances the position past offset. Call it before the application gets the record, so that it cannot undo the
// application's Seek.
func (rd *Reading) Took(offset int64) {
	rd.From = offset + 1
	rd.Cell.offset.Store(offset + 1)
}

// Keep says that the application may keep records of this response, so that its buffer is not reused.
func (rd *Reading) Keep() { responseOf(rd.Chunk).kept.Store(true) }

// Void reports whether a seek or a removal has made this chunk obsolete.
func (rd *Reading) Void() bool { return rd.Cell.state.Load()>>1 != rd.expect>>1 }

// at returns the position from which to fetch again if the rest of the chunk is unreadable.
func (rd *Reading) at() machine.Position {
	return machine.Position{Offset: max(rd.From, rd.cursor.finished), Epoch: rd.Cell.epoch.Load()}
}

// Expect estimates how many records are left in the chunk, from the size and count of the open batch.
func (rd *Reading) Expect() int {
	rest := int64(len(rd.cursor.rest)) * int64(rd.Header.Count) / int64(max(rd.Header.Size(), 1))
	return rd.It.Left() + int(min(rest, int64(len(rd.cursor.rest)/record.MinRecordSize)))
}
