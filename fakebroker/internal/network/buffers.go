package network

import (
	"math/bits"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/heap"
)

// A pooled buffer holds a power of two, from 64 KiB up, plus requestOverhead. A request is slightly larger than its
// largest batch, and batch limits are often powers of two.
const (
	smallestPooled  = 64 << 10
	requestOverhead = 4 << 10
)

// prepareFrom is the size from which a new buffer is mapped in one go, and not page by page as its bytes arrive.
const prepareFrom = 256 << 10

// pooled holds unused large frame buffers, indexed by size class. Reusing them saves garbage collection and zeroing.
var pooled [32]sync.Pool // of *[]byte

// bufferSize rounds need up to a size class. Very small and very large sizes are not rounded.
func bufferSize(need int) int {
	if need <= smallestPooled/2 || need > 1<<30 {
		return need
	}
	return max(smallestPooled, 1<<bits.Len(uint(need-requestOverhead-1))) + requestOverhead
}

// takeBuffer returns a buffer of the given size, which must come from bufferSize. Its contents are undefined.
// used is how much of it the caller expects to fill.
func takeBuffer(size, used int) []byte {
	if isPooled(size) {
		if b, ok := pooled[bits.Len(uint(size-requestOverhead))-1].Get().(*[]byte); ok {
			return *b
		}
	}
	b := make([]byte, size)
	if size >= prepareFrom {
		heap.Prepare(b[:0:min(size, used)])
	}
	return b
}

// putBuffer returns b to the pool. The caller must not use b afterwards.
func putBuffer(b []byte) {
	if size := cap(b); isPooled(size) {
		b = b[:size]
		pooled[bits.Len(uint(size-requestOverhead))-1].Put(&b)
	}
}

func isPooled(size int) bool {
	size -= requestOverhead
	return size >= smallestPooled && size&(size-1) == 0
}
