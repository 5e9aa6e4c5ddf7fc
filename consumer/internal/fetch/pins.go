package fetch

import "slices"

// Pins lists the responses that the waiting records of one partition keep in memory. A few bytes of a record keep their
// whole response from being collected, so the driver limits the size of all pinned responses. The zero value is empty.
// It is not safe for concurrent use.
type Pins struct{ list []pin }

type pin struct {
	response *charge
	end      int64 // offset after the last waiting record of the response
}

// MayPin reports whether records of the open batch may wait without being copied. A small fetch has come although
// memory is short, so a stuck record must not keep its response.
func (rd *Reading) MayPin() bool {
	c := rd.Chunk.Owner.(*charge)
	pinned := c.d.prefetch.pinned.Load()
	return rd.plain > 0 || c.pins.Load() > 0 || (pinned < c.d.prefetch.limit && !c.small)
}

// Add notes that records of the open batch wait, up to the offset end.
func (p *Pins) Add(rd *Reading, end int64) {
	if rd.plain > 0 {
		return // the records are in the memory of their decompressed batch
	}
	c := rd.Chunk.Owner.(*charge)
	if n := len(p.list); n > 0 && p.list[n-1].response == c {
		p.list[n-1].end = end
		return
	}
	if c.pins.Add(1) == 1 {
		c.d.prefetch.pinned.Add(c.bytes)
	}
	p.list = append(p.list, pin{c, end})
}

// Release notes that the records below an offset are done.
func (p *Pins) Release(done int64) {
	n := 0
	for n < len(p.list) && p.list[n].end <= done {
		n++
	}
	p.drop(n)
}

// Clear notes that no record waits.
func (p *Pins) Clear() { p.drop(len(p.list)) }

func (p *Pins) drop(n int) {
	for _, old := range p.list[:n] {
		c := old.response
		if c.pins.Add(-1) == 0 {
			c.d.prefetch.pinned.Add(-c.bytes)
		}
	}
	p.list = slices.Delete(p.list, 0, n)
}
