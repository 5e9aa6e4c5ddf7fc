package core

import (
	"io"
	"sync/atomic"
	"time"
)

// Arrivals is a reader that notes when it last got bytes. One goroutine reads, and any may call Last.
type Arrivals struct {
	from  io.Reader
	began time.Time
	last  atomic.Int64 // since began, to stay monotonic
}

// NewArrivals returns a reader of from.
func NewArrivals(from io.Reader) *Arrivals { return &Arrivals{from: from, began: time.Now()} }

// Read implements io.Reader.
func (a *Arrivals) Read(b []byte) (int, error) {
	n, err := a.from.Read(b)
	if n > 0 {
		a.last.Store(int64(time.Since(a.began)))
	}
	return n, err
}

// Last returns when bytes last arrived, or when the reader was made.
func (a *Arrivals) Last() time.Time { return a.began.Add(time.Duration(a.last.Load())) }
