// Package streak has the one part of a machine.Streak that two goroutines use at the same time. Its worker moves the cursor
// without a lock, and any other goroutine may cut the streak meanwhile. All decisions are in package machine.
package streak

import "sync/atomic"

// Cursor counts the finished records of a streak. The worker and the cut race for it, so they agree on the streak's last
// record. The zero value is at the first record.
type Cursor struct {
	at   atomic.Int32 // isCut once it is
	last int32        // what at was then
}

const isCut = -1

// Advance moves from one count to a higher one. It does nothing, and returns false, after Cut. Only the worker may call it.
func (c *Cursor) Advance(from, to int32) bool { return c.at.CompareAndSwap(from, to) }

// Cut stops the cursor. The caller has the lock of the streak's machine.Work.
func (c *Cursor) Cut() { c.last = c.at.Swap(isCut) }

// Finished returns the count. The caller has that lock.
func (c *Cursor) Finished() int {
	if at := c.at.Load(); at != isCut {
		return int(at)
	}
	return int(c.last)
}
