package heap

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// leastHeap is the size below which Go does not collect with GOGC=100. It grows in proportion to GOGC.
	leastHeap = 4 << 20
	// startPercent lets the process initialize its packages and start a broker without a collection.
	startPercent = 200
	// mostSpare is how much a small heap may grow between two collections while it fills with data.
	mostSpare = 32 << 20
)

// A cycle is the state of the heap after a collection, in bytes.
type cycle struct {
	live      int64
	allocated int64 // since the process began
}

// percent returns the GOGC after two cycles. A collection is put off only while a quarter or more of the new objects
// stay alive. So a broker that makes mostly garbage needs no more memory than with Go's default.
func percent(before, now cycle, limit int64) int {
	if now.live-before.live < (now.allocated-before.allocated)/4 {
		return 100
	}
	return int(max(100, 100*min(mostSpare, limit/4)/max(now.live, leastHeap)))
}

// A pacer sets GOGC after each collection.
type pacer struct {
	limit   func() int64
	percent int
	last    cycle
}

func pace(limit func() int64) {
	debug.SetGCPercent(startPercent)
	(&pacer{limit: limit, percent: startPercent}).awaitCollection()
}

func (p *pacer) awaitCollection() {
	runtime.AddCleanup(new(*byte), (*pacer).collected, p) // an object with a pointer shares its memory with no other
}

func (p *pacer) collected() {
	read := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(read)
	now := cycle{live: int64(read[0].Value.Uint64()), allocated: int64(read[1].Value.Uint64())}
	if next := percent(p.last, now, p.limit()); next != p.percent {
		debug.SetGCPercent(next)
		p.percent = next
	}
	p.last = now
	p.awaitCollection()
}
