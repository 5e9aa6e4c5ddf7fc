package fetch

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// ErrClosed is what a reader gets after Close.
var ErrClosed = errors.New("the consumer is closed")

// Failed is an error of one partition, as Next returns it.
type Failed struct {
	machine.TopicPartition
	machine.Failure
}

// Reader iterates over the batches that the driver delivers. One goroutine at a time uses it, between Enter and Leave.
type Reader struct {
	d       *Driver
	paused  *atomic.Bool
	busy    atomic.Bool
	halt    atomic.Bool  // the caller's ctx has ended or the consumer is closed; checked before each record
	wait    atomic.Bool  // Next waits for data
	cur     *Reading     // the chunk that is being read
	unused  *Reading     // of a finished chunk, for the next one
	failed  *Failed      // taken from the queue and not returned yet
	outcome func() error // see Until; nil: read for ever
	spare   []byte       // buffer for the next decompressed batch, with Options.Reuse
}

// NewReader makes the one reader of a driver. While paused is set, it delivers no records.
func NewReader(d *Driver, paused *atomic.Bool) *Reader { return &Reader{d: d, paused: paused} }

// Interrupt makes a running loop look at paused before its next record.
func (r *Reader) Interrupt() {
	r.halt.Store(true)
	signal(r.d.ready)
}

// Enter acquires the reader. It returns false if another goroutine has it.
func (r *Reader) Enter() bool { return r.busy.CompareAndSwap(false, true) }

// Leave releases the reader. After Close it also frees the partly read chunk.
func (r *Reader) Leave() {
	r.busy.Store(false) // first, so that a Close at this moment either gets the reader or is seen below
	if r.d.Closed() && r.Enter() {
		r.release()
		r.busy.Store(false)
	}
}

// Entered reports whether a goroutine has the reader.
func (r *Reader) Entered() bool { return r.busy.Load() }

// Waiting reports whether Next is waiting for data.
func (r *Reader) Waiting() bool { return r.wait.Load() }

// Abandon stops a running loop before its next record, and frees the partly read chunk. Call it after Driver.Close.
func (r *Reader) Abandon() {
	r.halt.Store(true)
	if r.Enter() {
		r.Leave()
	}
}

// Watch makes Stopped true when ctx ends. Call stop when the loop is over.
func (r *Reader) Watch(ctx context.Context) (stop func() bool) {
	r.halt.Store(ctx.Err() != nil || r.d.Closed())
	return context.AfterFunc(ctx, func() { r.halt.Store(true) })
}

// Reading is a chunk that is being read, with its open batch. It is valid until the next call of Reader.Next.
type Reading struct {
	It     record.Iterator // the batch that is open
	Header record.BatchHeader
	Cell   *Cell
	Chunk  *machine.Chunk
	From   int64 // records below this offset are skipped: a batch may begin with older ones
	Holds  Holds // which records of Take count as in progress

	item   *item  // its entry of the queue, for giveBack
	expect uint64 // the value of Cell.state in which this chunk is valid
	cursor cursor
	open   bool
	plain  int64 // bytes charged for the decompressed batch

	decompressed *block
	waited       bool // for memory, so its turn ends with the open batch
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
		case rd.Holds != HoldNothing:
			return rd.hold(offset, offset+1)
		}
		rd.Took(offset)
		return true
	}
	return false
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
func (rd *Reading) Keep() { rd.Chunk.Owner.(*charge).kept.Store(true) }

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

// Stopped reports whether the caller must call Next before it delivers another record: the partition was sought, paused
// or removed, or ctx has ended.
func (r *Reader) Stopped(rd *Reading) bool { return rd.Cell.state.Load() != rd.expect || r.halt.Load() }

// Next returns the next batch, or the error of a partition. If there is none, it waits if wait is set, and otherwise
// returns three nils. The error is ErrClosed, the cause of ctx, that of Fail, or that of Until's outcome.
func (r *Reader) Next(ctx context.Context, wait bool) (*Reading, *Failed, error) {
	for {
		r.halt.Store(false) // clear it before checking its causes: an earlier caller's ctx may have set it
		if r.d.Closed() {
			r.release()
			return nil, nil, ErrClosed
		}
		if ctx.Err() != nil {
			return nil, nil, context.Cause(ctx)
		}
		if r.d.reported.Load() {
			if f, final := r.d.report(); final != nil {
				r.release()
				return nil, nil, final
			} else if f != nil {
				return nil, f, nil
			}
		}
		if r.failed != nil {
			f := r.failed
			r.failed = nil
			return nil, f, nil
		}
		paused := r.paused.Load()
		if !paused && r.cur != nil && r.advance() {
			return r.cur, nil, nil
		}
		if !paused && (r.cur != nil || r.take()) {
			continue
		}
		if !wait {
			return nil, nil, nil
		}
		var again <-chan time.Time
		if r.outcome != nil && !paused {
			if err := r.ended(); err != nil {
				return nil, nil, err
			}
			again = time.After(endCheckEvery)
		}
		r.wait.Store(true)
		select {
		case <-again:
		case <-r.d.ready:
		case <-ctx.Done():
		case <-r.d.ctx.Done():
		}
		r.wait.Store(false)
	}
}

// PutBack keeps a failure for the next call of Next. f may be nil.
func (r *Reader) PutBack(f *Failed) { r.failed = cmp.Or(f, r.failed) }

// RepeatHalt queues the error of a halted partition again, because the application has not got it. Nothing else would
// tell the next call that reads. It ignores other errors, and a partition that has continued since.
func (d *Driver) RepeatHalt(f *Failed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.cells[f.TopicPartition]
	stillHalted := f.Halted && c != nil && errors.Is(c.err, f.Err)
	if !stillHalted || d.closed {
		return
	}
	c.pending++
	d.queue.pushBack(&item{cell: c, Delivery: machine.Delivery{TopicPartition: f.TopicPartition,
		Generation: uint32(c.state.Load() >> 1), Failure: &f.Failure}})
	signal(d.ready)
}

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
		rd.cursor.options.Buffer = r.spare
		ok, err := rd.cursor.next(&rd.It, rd.From)
		if err != nil {
			r.broken(err)
			return false
		}
		if !ok {
			r.end()
			return false
		}
		r.openBatch()
		if r.stopAt(rd.Header.BaseOffset) {
			return false
		}
	}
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
		r.d.Charge(n)
		rd.plain, rd.decompressed = n, r.d.newBlock(n, true)
	}
	rd.noteRecordBytes()
}

func (r *Reader) closeBatch() {
	rd := r.cur
	rd.open = false
	b := rd.It.Decompressed()
	worthKeeping := r.d.pool != nil && b != nil && cap(b) <= maxSpare
	if worthKeeping && !rd.Chunk.Owner.(*charge).kept.Load() {
		r.spare = b[:0]
	}
	r.d.freeBatch(rd)
}

// freeBatch releases the memory of the open batch, if that was decompressed.
func (d *Driver) freeBatch(rd *Reading) {
	if rd.plain > 0 {
		d.Charge(-rd.plain)
		rd.decompressed.leave()
		rd.plain, rd.decompressed = 0, nil
	}
}

// end finishes a fully read chunk. The position moves past trailing markers and aborted records.
func (r *Reader) end() {
	rd := r.cur
	d := r.d
	d.mu.Lock()
	if rd.Cell.state.Load()&^pausedBit == rd.expect && rd.Cell.offset.Load() < rd.Chunk.Next.Offset {
		rd.Cell.setPosition(rd.Chunk.Next)
	}
	d.mu.Unlock()
	r.finish()
}

// finish frees the current chunk, and reports the free buffer space to the machine.
func (r *Reader) finish() {
	rd := r.release()
	r.d.Step(machine.Drained{TopicPartition: rd.Cell.TopicPartition, Generation: rd.item.Generation, Bytes: len(rd.Chunk.Records)})
	*rd = Reading{}
	r.unused = rd
}

// begin returns the Reading for a new chunk. On live traffic, a chunk is often smaller than that.
func (r *Reader) begin(it *item) *Reading {
	rd := r.unused
	r.unused = nil
	if rd == nil {
		rd = new(Reading)
	}
	*rd = Reading{Cell: it.cell, Chunk: it.Chunk, From: it.Chunk.From.Offset, item: it,
		expect: live(it.Generation), cursor: newCursor(it.Chunk, &r.d.opts)}
	return rd
}

// release frees the current chunk without stepping the machine.
func (r *Reader) release() *Reading {
	rd := r.cur
	if rd == nil {
		return nil
	}
	if rd.open {
		r.closeBatch()
	}
	r.cur = nil
	rd.Chunk.Owner.(*charge).leave()
	r.d.mu.Lock()
	rd.Cell.leave(uint32(rd.expect >> 1))
	rd.Cell.addFetched(-len(rd.Chunk.Records))
	r.d.mu.Unlock()
	return rd
}

// broken frees the current chunk, and reports to the machine that it is corrupt.
func (r *Reader) broken(err error) {
	at, after := r.cur.at(), r.cur.cursor.nextBatchOffset()
	rd := r.release()
	if after <= at.Offset || after > max(rd.Chunk.HighWatermark, at.Offset+1) {
		after = -1 // implausible, so the header that it came from is corrupt too
	}
	err = &machine.Damage{Offset: at.Offset, Next: after, Err: err}
	r.d.Step(machine.Broken{TopicPartition: rd.Cell.TopicPartition, Generation: rd.item.Generation, Position: at, Err: err})
}

// giveBack puts the partly read chunk back at the head of the queue.
func (r *Reader) giveBack() {
	rd := r.cur
	r.cur = nil
	d := r.d
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed || rd.Void() {
		d.drop(rd.item)
		return
	}
	d.queue.pushFront(rd.item)
}

// take pops the first item of the queue that is due. It returns false if there is none.
func (r *Reader) take() bool {
	d := r.d
	d.mu.Lock()
	defer d.mu.Unlock()
	it := d.firstReadable()
	switch {
	case it == nil:
		return false
	case it.Chunk != nil:
		if it.reading == nil {
			it.reading = r.begin(it)
		}
		r.cur = it.reading
	case it.Failure != nil:
		it.cell.leave(it.Generation)
		r.failed = &Failed{it.TopicPartition, *it.Failure}
	case it.Moved != nil:
		it.cell.leave(it.Generation)
		d.dropOlderTopics(it)
		it.cell.move(*it.Moved, it.TopicID)
	}
	d.queue.remove(it)
	return true
}

// Broken reports that a batch from TakeAll has turned out to be corrupt, from the given offset on.
func (r *Reader) Broken(rd *Reading, from int64, err error) {
	if r.cur != rd {
		return
	}
	if rd.Cell.state.Load() == rd.expect {
		rd.Cell.offset.Store(from)
	}
	rd.From, rd.cursor.finished = from, -1
	r.broken(wrap(err))
}
