package fetch

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// ErrEnd is what Next returns when everything up to the ends given to Until has been read.
var ErrEnd = errors.New("the end of the log")

// endless is the end of a partition that is read for ever.
const endless = math.MaxInt64

// Unknown is the end of a partition whose leader has not reported it yet. Such a partition delivers nothing, and has not
// reached its end.
const Unknown = endless - 1

// endCheckEvery is how often a waiting Next checks whether the end offsets are reached. Nothing else wakes a member
// that gets no partitions.
const endCheckEvery = time.Second

// End is the offset at which a loop stops in one partition. It is exclusive.
type End struct {
	Offset  int64
	TopicID wire.UUID // id of the topic that Offset belongs to; zero if unknown

	replaced bool // the topic was deleted and created again since
}

// In returns the end offset that applies to a cell, whose position may belong to another topic of the same name. For a
// newer topic it is 0, so that none of it is read. For an older one there is no end: that partition has yet to halt, or
// to move on.
func (e End) In(c *Cell) int64 {
	switch id := c.TopicID(); {
	case e.replaced && id != e.TopicID:
		return 0
	case id.IsZero() || e.TopicID.IsZero() || id == e.TopicID:
		return e.Offset
	}
	return endless
}

// OfOtherTopic reports whether the end is known to belong to another topic than t, which may be nil.
func (e End) OfOtherTopic(t *client.Topic) bool {
	bothKnown := t != nil && !t.ID.IsZero() && !e.TopicID.IsZero()
	return bothKnown && t.ID != e.TopicID
}

// Until limits the reader to the records below ends, and to the partitions in it. When nothing is left to deliver, Next
// calls outcome, and returns its error: ErrEnd, or why an end stays Unknown. Records past an end stay buffered for
// later. A nil map removes the limits. The driver takes ownership of ends. The caller has the reader.
func (r *Reader) Until(ends map[machine.TopicPartition]End, outcome func() error) {
	d := r.d
	d.mu.Lock()
	defer d.mu.Unlock()
	r.outcome = outcome
	d.ends = ends
	d.gone = map[machine.TopicPartition]bool{}
	for _, c := range d.cells {
		d.setEnd(c)
	}
	d.markReplacedEnds()
	signal(d.wake) // see resumeEvicted
}

// SetEnd replaces an end offset in a map that Until may have got. Any goroutine may call it.
func (r *Reader) SetEnd(ends map[machine.TopicPartition]End, tp machine.TopicPartition, offset int64) {
	d := r.d
	d.mu.Lock()
	defer d.mu.Unlock()
	e := ends[tp]
	e.Offset = offset
	ends[tp] = e
	d.setEnd(d.cells[tp])
	signal(d.wake)
	signal(d.ready)
}

// Until returns the offset at which the current loop stops in this partition.
func (c *Cell) Until() int64 {
	if e := c.end.Load(); e != nil {
		return e.In(c)
	}
	return endless
}

// atEnd reports whether the current loop's end offset lets the partition deliver nothing.
func (c *Cell) atEnd() bool {
	until := c.Until()
	return c.offset.Load() >= until || until == Unknown
}

// CrossesEnd reports whether the open batch may have records at or after the loop's end offset. If so, call AtEnd
// before each Take.
func (rd *Reading) CrossesEnd() bool { return rd.Header.LastOffset() >= rd.Cell.Until() }

// AtEnd puts the open batch back, and returns true, if its next record is at or after the loop's end offset.
func (r *Reader) AtEnd(rd *Reading) bool {
	for ahead := rd.It; ahead.Advance(); {
		if ahead.Offset() >= rd.From {
			return r.stopAt(ahead.Offset())
		}
	}
	return false
}

// stopAt puts the current chunk back if next is at or after the loop's end offset. It moves the position to that end,
// because compaction may have removed the records just before it.
func (r *Reader) stopAt(next int64) bool {
	rd := r.cur
	until := rd.Cell.Until()
	if next < until {
		return false
	}
	r.d.mu.Lock()
	rd.From = max(rd.From, until)
	if rd.Cell.state.Load()&^pausedBit == rd.expect {
		rd.Cell.offset.Store(rd.From)
	}
	r.d.mu.Unlock()
	r.giveBack()
	return true
}

// ended returns the error that ends the loop, or nil; Next calls it when nothing is left to deliver. If a fetch waits
// for memory, it also evicts the buffers of finished partitions.
func (r *Reader) ended() error {
	d := r.d
	err := r.outcome()
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.reserving) > 0 {
		d.evict(false)
	}
	if err == ErrEnd && d.queue.firstDue() != nil { // a partition may have just queued its halt error
		return nil
	}
	return err
}

// Rest waits until something has been fetched, for at most limit. The caller has the reader.
func (r *Reader) Rest(ctx context.Context, limit time.Duration) {
	d := r.d
	timeout := time.After(limit)
	for {
		d.mu.Lock()
		fetched := len(d.queue.cells(func(c *Cell) bool { return !c.paused() })) > 0
		d.mu.Unlock()
		if fetched || d.reported.Load() {
			return
		}
		select {
		case <-d.ready:
			continue
		case <-timeout:
		case <-ctx.Done():
		case <-d.ctx.Done():
		}
		return
	}
}
