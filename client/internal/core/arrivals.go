package core

import (
	"io"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/window"
)

// Arrivals is a reader that notes when it last got bytes. One goroutine reads, and any may call Last.
type Arrivals struct {
	from  io.Reader
	began time.Time
	last  atomic.Int64 // since began, to stay monotonic

	// Slow, if not nil, is called inside Read about once a second, while the bytes of Expect are arriving. It gets those
	// that have arrived since its last call, and the number that is still missing. Read returns its error.
	Slow func(recent window.Sample, missing int) error

	lowWater lowWater
	missing  int
	recent   int           // bytes that have arrived after since
	since    time.Duration // since began
}

// slowAfter is the least time between two calls of Arrivals.Slow.
const slowAfter = time.Second

// NewArrivals returns a reader of from.
func NewArrivals(from io.Reader) *Arrivals {
	return &Arrivals{from: from, began: time.Now(), lowWater: lowWaterOf(from)}
}

// Read implements io.Reader.
func (a *Arrivals) Read(b []byte) (int, error) {
	if err := a.lowWater.expect(a.missing); err != nil {
		return 0, err
	}
	n, err := a.from.Read(b)
	if n == 0 {
		return n, err
	}
	now := time.Since(a.began)
	before := time.Duration(a.last.Swap(int64(now)))
	if a.missing > 0 {
		a.lowWater.notePiece(now - before)
	}
	a.missing = max(a.missing-n, 0)
	a.recent += n
	slow := a.missing > 0 && now-a.since >= slowAfter
	if err != nil || !slow || a.Slow == nil {
		return n, err
	}
	recent := window.Sample{Bytes: a.recent, Took: now - a.since}
	a.recent, a.since = 0, now
	return n, a.Slow(recent, a.missing)
}

// Expect says that a response has begun with the last read, and that so many more bytes belong to it. Only the reading
// goroutine may call it.
func (a *Arrivals) Expect(missing int) {
	a.missing = missing
	a.recent, a.since = 0, time.Duration(a.last.Load())
}

// Last returns when bytes last arrived, or when the reader was made.
func (a *Arrivals) Last() time.Time { return a.began.Add(time.Duration(a.last.Load())) }
