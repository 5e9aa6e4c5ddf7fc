// Package buffer enforces a producer's buffer.memory, and allocates the chunks that batches are written into.
//
// A chunk counts against the limit from Get to Put. Callers that wait for memory are served in order, so that small
// records cannot starve a large one. Chunk sizes from 512 B to 1 MiB are powers of two, and those chunks are reused.
// Larger ones are allocated as needed and left to the garbage collector.
package buffer

import (
	"context"
	"errors"
	"math/bits"
	"slices"
	"sync"
)

const (
	minBits = 9  // 512 B: with a thousand partitions most batches are small
	maxBits = 20 // 1 MiB
)

// ErrClosed ends waits on a closed Memory.
var ErrClosed = errors.New("buffer: closed")

// Memory is the buffer memory of one producer. It is safe for concurrent use.
type Memory struct {
	mu      sync.Mutex
	limit   int
	used    int // bytes of chunks in use
	idle    int // bytes of chunks in free
	free    [maxBits - minBits + 1][][]byte
	waiters []*waiter
	closed  bool

	// Poison overwrites freed chunks, so that tests detect a use after free.
	Poison bool
	// Shared, if set, is the client's memory budget. Chunks count against it as well.
	Shared Account
	debt   int // bytes that Force could not acquire from Shared

	// Changed, if set, is called with each change of the bytes in use.
	Changed func(delta int)
}

// Account is the part of seam.Budget that Memory uses.
type Account interface {
	TryAcquire(n int64) bool
	Acquire(ctx context.Context, n int64) error
	Release(n int64)
}

type waiter struct {
	n     int
	chunk []byte
	ready chan struct{} // closed when chunk is set, or by Close
}

// New returns a Memory with a limit in bytes.
func New(limit int) *Memory { return &Memory{limit: limit} }

// SizeFor is the size of the chunk that Get(n) gives.
func SizeFor(n int) int {
	if n > 1<<maxBits {
		return (n + 4095) &^ 4095
	}
	return 1 << max(minBits, bits.Len(uint(n-1)))
}

// Get gives a chunk of SizeFor(n) bytes, or nil when it would have to wait.
func (m *Memory) Get(n int) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	n = SizeFor(n)
	if len(m.waiters) > 0 || !m.fits(n) || (m.Shared != nil && !m.Shared.TryAcquire(int64(n))) {
		return nil
	}
	return m.take(n)
}

// Force returns a chunk even if that exceeds the limit. It is for data that replaces a chunk which is about to be
// freed.
func (m *Memory) Force(n int) []byte {
	n = SizeFor(n)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.Shared != nil && !m.Shared.TryAcquire(int64(n)) {
		m.debt += n
	}
	return m.take(n)
}

// Wait is like Get, but blocks until the memory is free or ctx ends. It waits first for the limit of m, then for
// Shared.
func (m *Memory) Wait(ctx context.Context, n int) ([]byte, error) {
	n = SizeFor(n)
	chunk, err := m.wait(ctx, n)
	if err != nil || m.Shared == nil {
		return chunk, err
	}
	if err := m.Shared.Acquire(ctx, int64(n)); err != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.putBack(chunk)
		return nil, err
	}
	return chunk, nil
}

func (m *Memory) wait(ctx context.Context, n int) ([]byte, error) {
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		return nil, ErrClosed
	}
	if len(m.waiters) == 0 && m.fits(n) {
		defer m.mu.Unlock()
		return m.take(n), nil
	}
	w := &waiter{n: n, ready: make(chan struct{})}
	m.waiters = append(m.waiters, w)
	m.mu.Unlock()
	select {
	case <-w.ready:
	case <-ctx.Done():
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if w.chunk != nil {
		return w.chunk, nil // even if ctx has ended too
	}
	if i := slices.Index(m.waiters, w); i >= 0 {
		m.waiters = slices.Delete(m.waiters, i, i+1)
		m.serve() // the next waiter may fit
		return nil, context.Cause(ctx)
	}
	return nil, ErrClosed
}

// Put frees a chunk.
func (m *Memory) Put(chunk []byte) {
	if cap(chunk) == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.Shared != nil {
		paid := min(m.debt, cap(chunk))
		m.debt -= paid
		if n := cap(chunk) - paid; n > 0 {
			m.Shared.Release(int64(n))
		}
	}
	m.putBack(chunk)
}

func (m *Memory) putBack(chunk []byte) {
	n := cap(chunk)
	chunk = chunk[:n]
	if m.Poison {
		poison(chunk)
	}
	m.charge(-n)
	if n <= 1<<maxBits && !m.closed && m.mayCache(n) {
		c := bits.Len(uint(n)) - 1 - minBits
		m.free[c] = append(m.free[c], chunk[:0])
		m.idle += n
	}
	m.serve()
}

// poison fills a chunk with 0xDB. Copies are many times faster than a loop over the bytes.
func poison(chunk []byte) {
	for filled := copy(chunk, "\xDB"); filled < len(chunk); {
		filled += copy(chunk[filled:], chunk[:filled])
	}
}

// Used returns the bytes in use and the limit.
func (m *Memory) Used() (used, limit int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used, m.limit
}

// Close ends all waits. Put may still be called.
func (m *Memory) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	for _, w := range m.waiters {
		close(w.ready)
	}
	m.waiters = nil
	m.free = [len(m.free)][][]byte{}
	m.idle = 0
}

// fits reports whether n more bytes may be used. A chunk above the limit fits when nothing else is in use, or it would
// wait for ever.
func (m *Memory) fits(n int) bool { return m.used+n <= m.limit || m.used == 0 }

// mayCache reports whether n more bytes of free chunks may be kept. Free chunks may fill the unused part of the limit,
// and always half of it. Compression moves batches from large chunks to small ones, and with a full buffer neither size
// would be reused otherwise.
func (m *Memory) mayCache(n int) bool {
	return m.used+m.idle+n <= m.limit || m.idle+n <= m.limit/2
}

func (m *Memory) charge(n int) {
	m.used += n
	if m.Changed != nil {
		m.Changed(n)
	}
}

// take counts n bytes as used, and reuses or allocates a chunk. n must be a result of SizeFor.
func (m *Memory) take(n int) []byte {
	m.charge(n)
	if n <= 1<<maxBits {
		c := bits.Len(uint(n)) - 1 - minBits
		if l := len(m.free[c]); l > 0 {
			chunk := m.free[c][l-1] // the newest: it is likely still in the cache
			m.free[c] = m.free[c][:l-1]
			m.idle -= n
			return chunk
		}
	}
	for c := len(m.free) - 1; c >= 0 && !m.mayCache(0); {
		if l := len(m.free[c]); l > 0 {
			m.idle -= cap(m.free[c][l-1])
			m.free[c][l-1] = nil
			m.free[c] = m.free[c][:l-1]
			continue
		}
		c--
	}
	return make([]byte, 0, n)
}

func (m *Memory) serve() {
	for len(m.waiters) > 0 && m.fits(m.waiters[0].n) {
		w := m.waiters[0]
		m.waiters = slices.Delete(m.waiters, 0, 1)
		w.chunk = m.take(w.n)
		close(w.ready)
	}
}
