package heap

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// leastHeap is the size below which Go does not collect with GOGC=100. It grows in proportion to GOGC.
	leastHeap = 4 << 20
	// startPercent lets the process initialize its packages and start a broker without a collection.
	startPercent = 200
	// mostSpare is how much the heap of a busy process may grow between two collections, if that is more than its size.
	mostSpare = 32 << 20
	// A process is busy if two collections are less than busyWithin apart.
	busyWithin = 10 * time.Second
)

// percent returns the GOGC for a heap with so many live bytes, whose last two collections were apart by gap.
func percent(live, limit int64, gap time.Duration) int {
	if gap >= busyWithin {
		return 100
	}
	return int(max(100, 100*min(mostSpare, limit/4)/max(live, leastHeap)))
}

// A pacer sets GOGC after each collection.
type pacer struct {
	limit   func() int64
	percent int
	last    time.Time
}

func pace(limit func() int64) {
	debug.SetGCPercent(startPercent)
	(&pacer{limit: limit, percent: startPercent, last: time.Now()}).awaitCollection()
}

func (p *pacer) awaitCollection() {
	runtime.AddCleanup(new(*byte), (*pacer).collected, p) // an object with a pointer shares its memory with no other
}

func (p *pacer) collected() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	now := time.Now()
	if next := percent(int64(live[0].Value.Uint64()), p.limit(), now.Sub(p.last)); next != p.percent {
		debug.SetGCPercent(next)
		p.percent = next
	}
	p.last = now
	p.awaitCollection()
}
