package fetch

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// ErrClosed is what a reader gets after Close.
var ErrClosed = errors.New("the consumer is closed")

// Failed is an error of one partition, as Next returns it.
type Failed struct {
	machine.TopicPartition
	machine.Failure

	from *item // nil for a report of the driver
}

// stale reports whether the partition was sought or removed since the failure left the queue. That can happen to one
// that was put back.
func (f *Failed) stale() bool { return f.from != nil && f.from.cell.stale(f.from.Generation) }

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
	look    lookahead

	following record.Iterator // for Continue, where a variable would be allocated for each batch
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
		if f := r.failed; f != nil {
			r.failed = nil
			if !f.stale() {
				return nil, f, nil
			}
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
	r.d.mu.Lock()
	r.d.current = nil
	r.d.dropAhead(rd.item)
	rd.Cell.leave(uint32(rd.expect >> 1))
	rd.Cell.addFetched(-len(rd.Chunk.Records))
	r.d.mu.Unlock()
	responseOf(rd.Chunk).refer(-byReader)
	return rd
}

// broken frees the current chunk, and reports to the machine that it is corrupt or too large.
func (r *Reader) broken(err error) {
	at, after := r.cur.at(), r.cur.cursor.nextBatchOffset()
	rd := r.release()
	if after <= at.Offset || after > max(rd.Chunk.HighWatermark, at.Offset+1) {
		after = -1 // implausible, so the header that it came from is corrupt too
	}
	if !machine.TooLarge(err) {
		err = &machine.Damage{Offset: at.Offset, Next: after, Err: err}
	}
	r.d.Step(machine.Broken{TopicPartition: rd.Cell.TopicPartition, Generation: rd.item.Generation, Position: at, Err: err})
}

// giveBack puts the partly read chunk back at the head of the queue.
func (r *Reader) giveBack() {
	rd := r.cur
	r.cur = nil
	d := r.d
	d.mu.Lock()
	defer d.mu.Unlock()
	d.current = nil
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
	it := r.firstReadable()
	switch {
	case it == nil:
		return false
	case it.Chunk != nil:
		if it.reading == nil {
			it.reading = r.begin(it)
		}
		r.cur, d.current = it.reading, it
	case it.Failure != nil:
		it.cell.leave(it.Generation)
		r.failed = &Failed{it.TopicPartition, *it.Failure, it}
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
