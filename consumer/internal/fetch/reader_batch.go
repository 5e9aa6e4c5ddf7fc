package fetch

import (
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/wire/record"
)

// This file moves the reader from one batch of a chunk to the next.

// advance opens batches of the current chunk until one has records. It returns false if the chunk is finished or put
// back.
func (r *Reader) advance() bool {
	rd := r.cur
	if s := rd.Cell.state.Load(); s != rd.expect {
		if s == rd.expect|pausedBit {
			r.giveBack()
		} else {
			r.finish()
		}
		return false
	}
	for {
		if rd.open && rd.It.Left() > 0 {
			return !r.yields()
		}
		if rd.open {
			r.closeBatch()
			if err := rd.It.Err(); err != nil {
				r.broken(wrap(err))
				return false
			}
			if r.turnIsOver() {
				r.endTurn()
				return false
			}
		}
		batch, err := rd.cursor.nextBatch(rd.From)
		if batch != nil {
			err = r.open(&rd.It, batch)
		}
		if err != nil {
			r.broken(err)
			return false
		}
		if batch == nil {
			r.end()
			return false
		}
		r.openBatch()
		if r.stopAt(rd.Header.BaseOffset) {
			return false
		}
	}
}

// Continue opens the batch after a fully read one, if that is small and like it, and reports whether it did. A pump can
// then pass on the records of many batches at once.
//
// Unlike Next, it never moves the position, puts the chunk back or reports an error, because the caller still has records
// that its tracker lacks. It leaves all those cases to Next.
func (r *Reader) Continue(rd *Reading) bool {
	finished := rd.It.Left() == 0 && rd.It.Err() == nil
	if !finished || r.Stopped(rd) || r.turnIsOver() {
		return false
	}
	if rd.decompressed != nil && r.d.Budget() > 0 { // under a budget, the records that are passed on together count for one block
		return false
	}
	if !rd.cursor.smallFollows(&rd.Header, rd.Cell.Until()) {
		return false
	}

	before := rd.cursor
	batch, _ := rd.cursor.nextBatch(0) // it skips nothing, so it cannot fail
	if r.open(&r.following, batch) != nil {
		rd.cursor = before
		return false
	}
	r.closeBatch()
	rd.It, r.following = r.following, record.Iterator{}
	r.openBatch()
	return true
}

// openBatch accounts for a batch that was just opened.
func (r *Reader) openBatch() {
	rd := r.cur
	rd.open, rd.Header = true, rd.It.Header()
	rd.Cell.epoch.Store(rd.Header.PartitionLeaderEpoch)
	rd.Cell.setTopic(rd.Chunk.TopicID)
	seam.MeterOf(r.d.cl).FetchedRecords.Add(int64(rd.Header.Count))
	rd.Cell.Meter.FetchedRecords.Add(int64(rd.Header.Count))
	ReportBatch(r.d.onBatch, rd.Cell.TopicPartition, &rd.It, rd.cursor.size)
	// The application's goroutine must not wait for memory that only it can free. So a decompressed batch may overdraw
	// the budget, by up to max.decompressed.batch.bytes, and fetches wait longer instead.
	if n := int64(cap(rd.It.Decompressed())); n > 0 {
		r.spare = nil
		rd.decompressed = &block{account: &r.d.account, bytes: n, decompressed: true}
		rd.decompressed.refer(byReader)
	}
	rd.noteRecordBytes()
}

func (r *Reader) closeBatch() {
	rd := r.cur
	rd.open = false
	b := rd.It.Decompressed()
	worthKeeping := r.d.pool != nil && b != nil && cap(b) <= maxSpare
	if worthKeeping && !responseOf(rd.Chunk).kept.Load() {
		r.spare = b[:0]
	}
	rd.freeBatch()
}

// freeBatch releases the memory of the open batch, if that was decompressed.
func (rd *Reading) freeBatch() {
	if rd.decompressed != nil {
		rd.decompressed.refer(-byReader)
		rd.decompressed = nil
	}
}
