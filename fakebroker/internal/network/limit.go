package network

import (
	"sync"
	"time"
)

// A Limit is the bandwidth of one direction of a cable. Any number of Links may cross it.
//
// Each connection books the cable for one small piece at a time, and for its next piece only when that has been sent.
// So busy connections take turns, and a short message waits for at most one piece of each.
type Limit struct {
	bytesPerSecond int

	mu     sync.Mutex
	freeAt time.Time // when all booked pieces have been sent
}

// NewLimit returns a Limit. bytesPerSecond must be positive.
func NewLimit(bytesPerSecond int) *Limit { return &Limit{bytesPerSecond: bytesPerSecond} }

// book reserves the cable for n bytes that are ready at the given time. It returns when they have been sent.
func (l *Limit) book(ready time.Time, n int) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	takes := time.Duration(n) * time.Second / time.Duration(l.bytesPerSecond)
	l.freeAt = later(l.freeAt, ready).Add(takes)
	return l.freeAt
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

const (
	maxPiece      = 128 << 10
	maxSendBuffer = 4 << 20   // as on Linux
	receiveBuffer = 4 << 20   // bytes that have arrived and wait for the reader
	maxWindow     = 256 << 20 // bounds the memory of a link that has a delay and no limit
)

// rate returns the bytes per second of the lowest limit, or 0 if there is no limit.
func (c Condition) rate() int {
	lowest := 0
	for _, l := range c.Limits {
		if lowest == 0 || l.bytesPerSecond < lowest {
			lowest = l.bytesPerSecond
		}
	}
	return lowest
}

// pieceSize returns how many bytes a limited connection sends in one turn. Each piece costs a timer, so a piece lasts
// 5 ms. On a very thin link it lasts up to 50 ms.
func (c Condition) pieceSize() int {
	rate := c.rate()
	smallest := min(512, max(rate/20, 1))
	return min(max(rate/200, smallest), maxPiece)
}

// sendBuffer returns how many unsent bytes a connection accepts before its writer blocks. They last for at least 10 ms,
// so that a fast link stays busy while the writer wakes up.
func (c Condition) sendBuffer() int { return min(max(c.rate()/100, pipeBuffer), maxSendBuffer) }

// window returns how many bytes may be sent and not yet read. Like TCP's, it grows with bandwidth and delay.
func (c Condition) window() int {
	switch {
	case c.Cut:
		return pipeBuffer
	case len(c.Limits) == 0:
		return maxWindow
	}
	underWay := float64(c.rate()) * max(c.Delay, 0).Seconds()
	return int(min(receiveBuffer+underWay, maxWindow))
}
