package harness

import (
	"math"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
	"weak"
)

// poolGuard keeps the channels of one bubble out of the next. The runtime ends the process if they get there, and
// sarama keeps channels in a sync.Pool. So runs take turns, with empty pools, until some have left nothing behind.
type poolGuard struct {
	clean atomic.Int32 // runs that have left nothing; negative once one has
}

// cleanRuns is more than one, because with -race a pool drops one item in four.
const cleanRuns = 5

// turns is held by the run that has the pools, whichever test it belongs to.
var turns sync.Mutex

// run calls f, which runs one bubble and calls mark inside it.
func (g *poolGuard) run(f func(mark func())) {
	if !g.runAlone(f) {
		f(func() {})
	}
}

// runAlone is run, unless enough runs were clean. It reports whether it has called f.
func (g *poolGuard) runAlone(f func(mark func())) bool {
	if g.clean.Load() >= cleanRuns {
		return false
	}
	turns.Lock()
	defer turns.Unlock()
	if g.clean.Load() >= cleanRuns {
		return false
	}

	emptyPools()
	if outlivesItsEnd(f) {
		g.clean.Store(math.MinInt32)
		emptyPools()
	} else {
		g.clean.Add(1)
	}
	return true
}

// emptyPools empties every sync.Pool. An item survives one collection.
func emptyPools() {
	runtime.GC()
	runtime.GC()
}

// outlivesItsEnd calls f, and reports whether a channel of its bubble is still reachable. Each channel points to its
// bubble, and the bubble to its pending timers. So such a timer is collected only after all channels.
func outlivesItsEnd(f func(mark func())) bool {
	// A collection during the run could drop the evidence. After a second, memory matters more.
	percent := debug.SetGCPercent(-1)
	collect := sync.OnceFunc(func() { debug.SetGCPercent(percent) })
	defer collect()
	defer time.AfterFunc(time.Second, collect).Stop()

	var timer atomic.Pointer[weak.Pointer[time.Timer]]
	f(func() {
		const never = 10 * 365 * 24 * time.Hour
		pending := weak.Make(time.AfterFunc(never, func() {}))
		timer.Store(&pending)
	})
	runtime.GC()
	return timer.Load() == nil || timer.Load().Value() != nil
}
