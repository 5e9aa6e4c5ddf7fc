package heap

import (
	"reflect"
	"sync"
	"sync/atomic"
	"time"
)

const (
	hugePage = 2 << 20
	// smallRun is how much is mapped at a time in small pages. Its zeroed bytes are still cached when they are written.
	smallRun = 256 << 10
	// slowHugePage is about what its bytes cost in small pages. A huge page usually takes a fifth of that. It takes
	// longer if the kernel must compact memory first, or if a virtual machine has given its free pages to the host.
	slowHugePage = time.Millisecond
	// So many huge pages are left out after a slow one.
	leastSkipped, mostSkipped = 8, 128
)

// A mapper backs a range of the heap with memory. It changes no byte. For a huge page it returns the CPU time.
type mapper func(from, to uintptr, huge bool) time.Duration

// A pager maps the top of the heap before it is written. Go's heap grows upwards, in steps of two huge pages.
type pager struct {
	system mapper
	small  bool // use no huge pages

	mapped atomic.Uintptr // the end of the last range

	mu      sync.Mutex // no goroutine waits for it
	skip    int        // huge pages to leave out before the next one is tried
	backoff int        // the last value of skip; 0 after a fast huge page
}

var process atomic.Pointer[pager] // nil until Tune

// Prepare maps the memory of a new block in a few large steps, if the heap has grown for it. Call it before the first
// write to block.
//
// The steps reach beyond the block, into memory that the next blocks will get. So each block stays an object of its
// own. Blocks cut from one large object would keep each other in memory after their topic is deleted.
func Prepare(block []byte) {
	if p := process.Load(); p != nil {
		at := reflect.ValueOf(block).Pointer()
		p.prepare(at, at+uintptr(cap(block)))
	}
}

func (p *pager) prepare(from, to uintptr) {
	if to <= p.mapped.Load() || !p.mu.TryLock() { // a page that is left out is mapped by its first write
		return
	}
	defer p.mu.Unlock()
	for at := max(from&^(smallRun-1), p.mapped.Load()); at < to; at = p.mapped.Load() {
		if at%hugePage == 0 && p.triesHugePage() {
			p.mapped.Store(at + hugePage)
			p.noteHugePage(p.system(at, at+hugePage, true))
		} else {
			p.mapped.Store(at + smallRun)
			p.system(at, at+smallRun, false)
		}
	}
}

func (p *pager) triesHugePage() bool {
	if p.skip > 0 {
		p.skip--
		return false
	}
	return !p.small
}

// noteHugePage raises the backoff after a slow huge page, and ends it after a fast one.
func (p *pager) noteHugePage(took time.Duration) {
	if took < slowHugePage {
		p.backoff = 0
	} else {
		p.backoff = min(max(4*p.backoff, leastSkipped), mostSkipped)
	}
	p.skip = p.backoff
}
