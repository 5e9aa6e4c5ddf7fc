package fetch

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// ErrEnd is what Next returns when everything up to the ends given to Until has been read.
var ErrEnd = errors.New("the end of the log")

// endless is the end of a partition that is read for ever.
const endless = math.MaxInt64

// look is how often Next looks whether the ends are reached when nothing wakes it: a group may give this member nothing at all.
const look = time.Second

// End is the offset in front of which a loop ends in one partition.
type End struct {
	Offset  int64
	TopicID wire.UUID // that Offset is of; zero unknown

	replaced bool // another topic has taken the name since
}

// In is the end for the position of a cell, which may be of another topic. All of a newer topic is behind the end. An older one has no
// end: the partition has yet to halt, or to move on.
func (e End) In(c *Cell) int64 {
	switch id := c.TopicID(); {
	case e.replaced && id != e.TopicID:
		return 0
	case id.IsZero() || e.TopicID.IsZero() || id == e.TopicID:
		return e.Offset
	}
	return endless
}

// Until bounds what is handed out from now on: of each partition the records below its end, and nothing of partitions that have
// none. Next asks reached whenever there is nothing to hand out, and returns ErrEnd when that is true. Partitions keep what comes after
// their end for later. With nil the bounds are gone. ends belongs to the driver from now on. The caller has the reader.
func (r *Reader) Until(ends map[machine.TopicPartition]End, reached func() bool) {
	d := r.d
	d.mu.Lock()
	defer d.mu.Unlock()
	r.reached, d.ends, d.gone = reached, ends, map[machine.TopicPartition]bool{}
	for _, c := range d.cells {
		d.setEnd(c)
	}
	d.markReplacedEnds()
	signal(d.wake) // see rouse
}

// setEnd tells a cell where it ends. d.mu is held.
func (d *Driver) setEnd(c *Cell) {
	if d.ends == nil {
		c.end.Store(nil)
	} else {
		c.end.Store(new(d.ends[c.TopicPartition]))
	}
}

// markReplacedEnds notes which topics were replaced since the loop began. d.mu is held.
func (d *Driver) markReplacedEnds() (marked bool) {
	topology := d.cl.Topology()
	for tp, e := range d.ends {
		if t := topology.Topic(tp.Topic); !e.replaced && t != nil && !t.ID.IsZero() && !e.TopicID.IsZero() && t.ID != e.TopicID {
			e.replaced, marked = true, true
			if d.ends[tp] = e; d.cells[tp] != nil {
				d.setEnd(d.cells[tp])
			}
		}
	}
	return marked
}

// Until is the offset in front of which the loop under way ends.
func (c *Cell) Until() int64 {
	if e := c.end.Load(); e != nil {
		return e.In(c)
	}
	return endless
}

// atEnd tells whether nothing more of a partition is to be handed out.
func (c *Cell) atEnd() bool { return c.offset.Load() >= c.Until() }

// allAtEnd tells that the loop needs no more records. d.mu is held.
func (d *Driver) allAtEnd() bool {
	if d.ends == nil {
		return false
	}
	for _, c := range d.cells {
		if !c.atEnd() {
			return false
		}
	}
	return true
}

// behindEnd sets a batch aside that begins at the end or behind it.
func (r *Reader) behindEnd() bool { return r.stopAt(r.cur.Header.BaseOffset) }

// CrossesEnd tells that the open batch may have records at the end or behind it. Then AtEnd has to be asked before each Take.
func (g *Reading) CrossesEnd() bool { return g.Header.LastOffset() >= g.Cell.Until() }

// AtEnd sets the open batch aside if its next record is at the end or behind it.
func (r *Reader) AtEnd(g *Reading) bool {
	for ahead := g.It; ahead.Advance(); {
		if ahead.Offset() >= g.From {
			return r.stopAt(ahead.Offset())
		}
	}
	return false
}

// stopAt sets the chunk in hand aside if next is not below the end. The position moves to the end: compaction may have removed what was
// before it.
func (r *Reader) stopAt(next int64) bool {
	g := r.cur
	until := g.Cell.Until()
	if next < until {
		return false
	}
	r.d.mu.Lock()
	g.From = max(g.From, until)
	if g.Cell.state.Load()&^pausedBit == g.expect {
		g.Cell.offset.Store(g.From)
	}
	r.d.mu.Unlock()
	r.giveBack()
	return true
}

// ended asks whether the ends are reached, when there is nothing to hand out. What partitions at their end have buffered gives
// way to those that wait for memory.
func (r *Reader) ended() bool {
	d := r.d
	reached := r.reached()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.starving > 0 {
		d.evict(false)
	}
	return reached && !slices.ContainsFunc(d.queue, item.due) // the error of a partition that has halted just now
}

// Rest waits until something has been fetched, at most for a while. The caller has the reader.
func (r *Reader) Rest(ctx context.Context, limit time.Duration) {
	d := r.d
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		d.mu.Lock()
		news := slices.ContainsFunc(d.queue, func(it item) bool { return !it.cell.paused() })
		d.mu.Unlock()
		if news || d.reported.Load() {
			return
		}
		select {
		case <-d.ready:
			continue
		case <-timer.C:
		case <-ctx.Done():
		case <-d.ctx.Done():
		}
		return
	}
}

// Read tells whether the reader has come to the ends of all partitions given to Until. A partition that was halted counts: the
// reader has got its error.
func (d *Driver) Read() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for tp, e := range d.ends {
		if c := d.cells[tp]; c == nil && !d.gone[tp] && !e.replaced || c != nil && c.err == nil && !c.atEnd() {
			return false
		}
	}
	return true
}

// Halted is why nothing more is read of a partition until it is sought; nil if it is read.
func (d *Driver) Halted(tp machine.TopicPartition) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if c := d.cells[tp]; c != nil {
		return c.err
	}
	return nil
}

// Look makes a Next that waits look again whether the ends are reached.
func (d *Driver) Look() { signal(d.ready) }
