package fetch

import "sync/atomic"

// charge is the share of the client's memory budget that one fetch response holds. Its chunks count references to it,
// and the last one releases it. Records that the application keeps after that are not accounted for.
type charge struct {
	d     *Driver
	bytes int64
	small bool // of a small fetch, which has reserved nothing
	users atomic.Int32
	pins  atomic.Int32 // partitions whose waiting records refer to it; see Pins

	resident *block

	pool  *pool       // gets block back after the last reference; may be nil
	block []byte      // the buffer of the response
	kept  atomic.Bool // the application may keep records, so block is never reused
}

// settle adjusts a fetch's reservation to the actual size of its response. The response has arrived already, so any
// excess overdraws the budget. That is at most the rest of one batch, which brokers send whole.
func (d *Driver) settle(reserved, size int64) *charge {
	switch {
	case size < reserved:
		d.budget.Release(reserved - size)
	case size > reserved:
		d.budget.Charge(size - reserved)
	}
	d.prefetch.bytes.Add(size)
	c := &charge{d: d, bytes: size, small: reserved == 0, resident: d.newBlock(size, false)}
	c.users.Store(1)
	return c
}

func (c *charge) use() { c.users.Add(1) }

// leave drops one reference.
func (c *charge) leave() {
	if c.users.Add(-1) == 0 {
		c.d.Charge(-c.bytes)
		c.resident.leave()
		if c.pool != nil && !c.kept.Load() {
			c.pool.put(c.block)
		}
	}
}
