package fetch

import (
	"errors"
	"math"
	"time"

	"github.com/ottla-kafka/ottla/consumer/machine"
)

// ErrEnd is what Next returns when everything up to the ends given to Until has been read.
var ErrEnd = errors.New("the end of the log")

// endless is Cell.until of a partition that is read for ever.
const endless = math.MaxInt64

// look is how often Next looks whether the ends are reached when nothing wakes it: a group may give this member nothing at all.
const look = time.Second

// Until bounds what is handed out from now on: of each partition the records below its offset in ends, and nothing of
// partitions that are not there. Next asks reached whenever there is nothing to hand out, and returns ErrEnd when that is true.
// Partitions keep what comes after their end for later. Nobody changes ends any more. The caller has the reader.
func (r *Reader) Until(ends map[machine.TopicPartition]int64, reached func() bool) {
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	r.reached, r.d.ends, r.d.gone = reached, ends, map[machine.TopicPartition]bool{}
	for _, c := range r.d.cells {
		c.until = r.d.until(c.TopicPartition)
	}
	signal(r.d.wake) // see rouse
}

// until is where a partition ends. d.mu is held.
func (d *Driver) until(tp machine.TopicPartition) int64 {
	if d.ends == nil {
		return endless
	}
	return d.ends[tp]
}

// atEnd tells whether nothing more of a partition is to be handed out.
func (c *Cell) atEnd() bool { return c.offset.Load() >= c.until }

// behindEnd sets a batch aside that begins at the end or behind it. The position moves there: compaction may have removed what
// was before it.
func (r *Reader) behindEnd() bool {
	g := r.cur
	if g.Header.BaseOffset < g.Cell.until {
		return false
	}
	r.d.mu.Lock()
	g.From = max(g.From, g.Cell.until)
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
	r.d.mu.Lock()
	if r.d.starving > 0 {
		r.d.evict(false)
	}
	r.d.mu.Unlock()
	return r.reached()
}

// Read tells whether the reader has come to the ends of all partitions given to Until. A partition that was halted counts: the
// reader has got its error.
func (d *Driver) Read() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for tp := range d.ends {
		if c := d.cells[tp]; c == nil && !d.gone[tp] || c != nil && c.err == nil && !c.atEnd() {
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
