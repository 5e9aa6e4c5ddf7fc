// Package clock supplies timestamps for records that have none. Reading the time costs as much as encoding a small
// record. So while records follow each other closely, a partition reads it less and less often, down to once in 31
// records. The others get the producer's latest reading.
//
// If the records stop suddenly, a later one may get a reading that is as old as its batch. So readings are shared only
// if linger.ms is short.
package clock

import (
	"sync/atomic"
	"time"
)

const (
	// MaxLinger is the largest linger.ms with which records may share a reading.
	MaxLinger = 20 * time.Millisecond
	// dense is the longest time between two readings of a producer that lets a partition skip the next ones.
	dense   = 100 * time.Microsecond
	maxSkip = 31
)

// Shared is the clock of one producer. It is safe for concurrent use.
type Shared struct {
	// Exact makes every record read the time. Set it before the first use.
	Exact bool

	latest atomic.Int64 // Unix ns
}

// Note offers a reading that was made for another purpose.
func (s *Shared) Note(now time.Time) { s.latest.Store(now.UnixNano()) }

// Partition is the state of one partition, whose lock guards it.
type Partition struct {
	last       int64 // its latest reading in Unix ns
	skip, pace uint8 // records left before the next reading, and between two readings
}

// Recent returns a timestamp in ms without reading the time. If it returns false, call Read.
func (p *Partition) Recent(s *Shared) (ms int64, ok bool) {
	if p.skip == 0 {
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
	if !s.Exact {
		if now-s.latest.Swap(now) < int64(dense) {
			p.pace = min(2*p.pace+1, maxSkip)
		} else {
			p.pace = 0
		}
		p.last, p.skip = now, p.pace/2*2 // one close pair of readings is not enough
	}
	return now / 1e6
}
