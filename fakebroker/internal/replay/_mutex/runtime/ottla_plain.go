package runtime

import (
	"internal/runtime/atomic"
	_ "unsafe" // for linkname
)

// Nobody can know whether a goroutine outside will unlock a mutex that a bubble has locked. So `ottla test` runs a
// failed test again with plain mutexes, for which time stands still. It reads the events that this file prints.
var (
	replayPlain    atomic.Bool // no wait for a mutex lets time pass
	replayIdle     replayEvent // a bubble went on while one of its goroutines waited for a mutex
	replayUnlocked replayEvent // a lock of a bubble was released from outside
	replayWatch    timer
)

// A second run gives up when a bubble has waited for its own locks for 5 s. Ticks are counted, so that a stopped
// process loses none of that time.
const (
	replayTick     = 250e6
	replayPatience = 20
)

// replayEvent is printed once, if it is wanted.
type replayEvent struct{ wanted atomic.Uint32 }

func (e *replayEvent) print(text string) {
	if e.wanted.CompareAndSwap(1, 0) {
		print(text)
	}
}

// replayStart is called before the first test. first and second are the two runs of `ottla test`.
//
//go:linkname replayStart
func replayStart(plain, first, second bool) {
	replayPlain.Store(plain || second)
	if first {
		replayIdle.wanted.Store(1)
	}
	if second {
		replayUnlocked.wanted.Store(1)
		replayWatch.init(replayCheck, nil) // not a goroutine, which a test could report as a leak
		replayWatch.reset(nanotime()+replayTick, replayTick)
	}
}

// replayStandsStill reports whether an idle bubble must stay as it is, because a goroutine waits for a lock.
func replayStandsStill(bubble *synctestBubble) bool {
	waits, outside := replayWaits(bubble)
	if !waits {
		return false
	}
	if outside || replayPlain.Load() {
		return true
	}
	replayIdle.print("\x00ottla:idle\x00")
	return false
}

func replayUnlockedOutside() { replayUnlocked.print("\x00ottla:unlocked\x00") }

// replayCheck ends the plain mutexes of a second run if a bubble has waited too long. The test then goes on as in
// the first run, so a deadlock gets its usual message.
func replayCheck(any, uintptr, int64) {
	if !replayPlain.Load() {
		return
	}
	tooLong := false
	replayEachBubble(func(bubble *synctestBubble) {
		lock(&bubble.mu)
		waits, outside := replayWaits(bubble)
		if bubble.running == 0 && waits && !outside && bubble.stalled.Add(1) > replayPatience {
			tooLong = true
		}
		unlock(&bubble.mu)
	})
	if !tooLong {
		return
	}
	print("\x00ottla:gave-up\x00")
	replayUnlocked.wanted.Store(0)
	replayPlain.Store(false)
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
