package fetch

import (
	"cmp"
	"math/bits"
	"slices"
	"sync"
	"time"
)

const (
	// maxIdle limits the idle buffers. A busy consumer needs about four: one being read, one or two queued, one being
	// filled.
	maxIdle = 4
	// idleFor is how long unused buffers are kept.
	idleFor = 10 * time.Second
	// maxSpare is the largest buffer for decompressed records that is kept.
	maxSpare = 4 << 20
)

// pool recycles the buffers of fetch responses. It exists only with Options.Reuse, where the application keeps no
// records. It mainly saves zeroing, page faults and garbage collections, most of which a fast consumer causes with
// these buffers. It is safe for concurrent use.
type pool struct {
	mu     sync.Mutex
	idle   [][]byte  // the smallest first
	usedAt time.Time // time of the last call of get
}

// get returns a buffer of n bytes, which is not zeroed.
func (p *pool) get(n int) []byte {
	p.mu.Lock()
	p.usedAt = time.Now()
	best := slices.IndexFunc(p.idle, func(b []byte) bool { return cap(b) >= n })
	if best < 0 {
		p.mu.Unlock()
		return make([]byte, n, bufferSize(n))
	}
	b := p.idle[best]
	p.idle = slices.Delete(p.idle, best, best+1)
	p.mu.Unlock()
	return b[:n]
}

// bufferSize rounds n up by at most an eighth, so that responses of similar size can share buffers.
func bufferSize(n int) int {
	step := 1 << max(bits.Len(uint(n))-4, 0)
	return (n + step - 1) / step * step
}

// put takes back a buffer that is no longer referenced.
func (p *pool) put(b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, b)
	slices.SortFunc(p.idle, func(a, b []byte) int { return cmp.Compare(cap(a), cap(b)) })
	if len(p.idle) > maxIdle {
		p.idle = slices.Delete(p.idle, 0, 1)
	}
}

// trim drops the idle buffers if get was not called for idleFor: responses have become small, or reading has stopped.
// It reports whether that is so.
func (p *pool) trim(now time.Time) (unused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	unused = now.Sub(p.usedAt) > idleFor
	if unused {
		p.idle = nil
	}
	return unused
}
