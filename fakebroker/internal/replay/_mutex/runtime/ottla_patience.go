package runtime

import (
	"internal/runtime/atomic"
	_ "unsafe" // for linkname
)

// Nobody can know whether a goroutine outside will unlock a mutex that a bubble has locked. So `ottla test` first waits
// for that in real time, as plain Go does. After one such wait in vain, waits for a bubble's own locks are durable.
var (
	replayPatience atomic.Int64 // in ticks; 0 when such waits are durable
	replayStalled  atomic.Int64 // ticks for which a bubble has stood still; a stopped process loses none
	replayWatch    timer
)

const replayTick = 100e6

// A deadlock beside a ticker would run for ever. It stops at these limits, and the test's timeout then shows it.
const (
	replayHorizon   = 9e18    // in the year 2255; the clock overflows soon after it
	replayMaxPasses = 1 << 20 // each may take memory, as for a line of a log
)

// replayBePatient is called before the first test.
//
//go:linkname replayBePatient
func replayBePatient(ns int64) {
	replayPatience.Store((ns-1)/replayTick + 1)
	replayWatch.init(replayCheck, nil) // not a goroutine, which a test could report as a leak
	replayWatch.reset(nanotime()+replayTick, replayTick)
}

// replayStandsStill reports whether an idle bubble must stay as it is, because a goroutine waits for a lock.
func replayStandsStill(bubble *synctestBubble) bool {
	waits, outside := replayWaits(bubble)
	if !waits {
		return false
	}
	endless := bubble.timers.wakeTime() > replayHorizon || replayMostPasses(bubble) >= replayMaxPasses
	if outside || (endless && bubble.waiter == nil) || replayPatience.Load() > 0 {
		return true
	}
	replayPassWaiters(bubble)
	return false
}

// replayCheck ends the patience when a bubble has waited long enough for its own locks.
func replayCheck(any, uintptr, int64) {
	if replayPatience.Load() == 0 {
		return
	}
	stalled := false
	replayEachBubble(func(bubble *synctestBubble) {
		lock(&bubble.mu)
		waits, outside := replayWaits(bubble)
		stalled = stalled || (bubble.running == 0 && waits && !outside)
		unlock(&bubble.mu)
	})
	if !stalled {
		replayStalled.Store(0)
		return
	}
	if replayStalled.Add(1) <= replayPatience.Load() {
		return
	}
	print("\x00ottla:in-vain\x00")
	replayPatience.Store(0)
	replayEachBubble(func(bubble *synctestBubble) {
		bubble.incActive()
		bubble.decActive() // wakes an idle bubble
	})
}

func replayEachBubble(f func(*synctestBubble)) {
	forEachGRace(func(gp *g) {
		if bubble := gp.bubble; bubble != nil && bubble.root == gp {
			f(bubble)
		}
	})
}

// replayTooLate ends the test: its bubble has gone on where plain Go would have waited, so its result means nothing.
func replayTooLate() {
	fatal("ottla: a mutex of a synctest bubble was unlocked from outside, after the bubble had gone on without it. " +
		"Use a channel for that signal, raise --mutex-wait of 'ottla test', or run 'go test' without the overlay")
}
