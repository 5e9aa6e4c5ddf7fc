// Package clock supplies timestamps for records that have none. Reading the time costs as much as encoding a small
// record. So while records follow each other closely, a partition reads it less and less often, down to once in 31
// records. The others get the producer's latest reading.
//
// The records may stop suddenly. So a timer ends the sharing after shareFor, and the next record reads the time.
package clock

import (
	"sync/atomic"
	"time"
)

const (
	shareFor = 2 * time.Millisecond
	// dense is the longest time between two readings of a producer that lets a partition skip the next ones.
	dense   = 100 * time.Microsecond
	maxSkip = 31
)

// Shared is the clock of one producer. It is safe for concurrent use.
type Shared struct {
	latest  atomic.Int64 // Unix ns
	sharing atomic.Bool  // latest is at most shareFor old
}

// Partition is the state of one partition, whose lock guards it.
type Partition struct {
	last       int64 // its latest reading in Unix ns
	skip, pace uint8 // records left before the next reading, and between two readings
}

// Recent returns a timestamp in ms without reading the time. If it returns false, call Read.
func (p *Partition) Recent(s *Shared) (ms int64, ok bool) {
	if p.skip == 0 || !s.sharing.Load() {
		return 0, false
	}
	p.skip--
	p.last = max(p.last, s.latest.Load()) // goroutines may store their readings out of order
	return p.last / 1e6, true
}

// Read returns the time in ms. It adds monotonic time to an earlier result of time.Now, which costs half as much.
func (p *Partition) Read(s *Shared, earlier time.Time) int64 {
	return p.Use(s, earlier.UnixNano()+int64(time.Since(earlier)))
}

// Use is Read for a caller that has just read the time, in Unix ns.
func (p *Partition) Use(s *Shared, now int64) int64 {
	if now-s.latest.Swap(now) < int64(dense) {
		p.pace = min(2*p.pace+1, maxSkip)
	} else {
		p.pace = 0
	}
	p.last, p.skip = now, p.pace/2*2 // one close pair of readings is not enough
	if p.skip > 0 && !s.sharing.Load() && s.sharing.CompareAndSwap(false, true) {
		time.AfterFunc(shareFor, func() { s.sharing.Store(false) })
	}
	return now / 1e6
}
