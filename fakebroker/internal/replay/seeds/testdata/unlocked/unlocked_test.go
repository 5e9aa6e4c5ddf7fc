// These tests wait for a mutex that their bubble has locked. The tests of the command ottla run them, and some must
// fail.
package unlocked

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// unlockOutside returns a function with which a bubble asks a goroutine outside to call unlock.
func unlockOutside(unlock func()) (ask func()) {
	asked := make(chan struct{})
	go func() {
		<-asked
		time.Sleep(200 * time.Millisecond)
		unlock()
	}()
	return func() { close(asked) }
}

// waitOutside waits for the outside, between two functions that run in the same bubble.
func waitOutside(t *testing.T, before, after func(*testing.T)) {
	var m sync.Mutex
	ask := unlockOutside(m.Unlock)
	synctest.Test(t, func(t *testing.T) {
		before(t)
		m.Lock()
		ask()
		m.Lock()
		defer m.Unlock()
		after(t)
	})
}

func nothing(*testing.T) {}

func deadlock(*testing.T) {
	var m sync.Mutex
	m.Lock()
	m.Lock()
}

func holdWhileSleeping(*testing.T) {
	var m sync.Mutex
	m.Lock()
	time.AfterFunc(time.Hour, m.Unlock)
	m.Lock()
}

// tick starts a job that runs once a month.
func tick(t *testing.T) {
	ticks := time.Tick(30 * 24 * time.Hour)
	go func() {
		for t.Context().Err() == nil {
			select {
			case <-ticks:
			case <-t.Context().Done():
			}
		}
	}()
}

func TestGoodUnlockOutside(t *testing.T) { waitOutside(t, nothing, nothing) }

func TestGoodReaderLeavesOutside(t *testing.T) {
	var rw sync.RWMutex
	ask := unlockOutside(rw.RUnlock)
	synctest.Test(t, func(*testing.T) {
		rw.RLock()
		ask()
		rw.Lock()
	})
}

func TestGoodNoTimePasses(t *testing.T) {
	waitOutside(t, func(t *testing.T) {
		timeout := time.AfterFunc(time.Minute, func() { t.Error("timed out") })
		t.Cleanup(func() { timeout.Stop() })
	}, nothing)
}

func TestGoodWaitWaits(t *testing.T) {
	var m sync.Mutex
	ask := unlockOutside(m.Unlock)
	synctest.Test(t, func(t *testing.T) {
		m.Lock()
		locked := false
		go func() {
			m.Lock()
			locked = true
		}()
		ask()
		synctest.Wait()
		if !locked {
			t.Error("Wait has returned early")
		}
	})
}

func TestGoodTimePasses(t *testing.T) { synctest.Test(t, holdWhileSleeping) }

func TestGoodUnlockBesideATicker(t *testing.T) { waitOutside(t, tick, nothing) }

// The readers need longer than a --mutex-wait of one second, but each of them does not.
func TestGoodReadersLeaveOneByOne(t *testing.T) {
	const readers = 7
	var rw sync.RWMutex
	ask := unlockOutside(func() {
		for range readers {
			time.Sleep(200 * time.Millisecond)
			rw.RUnlock()
		}
	})
	synctest.Test(t, func(*testing.T) {
		for range readers {
			rw.RLock()
		}
		ask()
		rw.Lock()
	})
}

func TestBadDeadlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all sync.WaitGroup
		all.Go(func() { deadlock(t) })
		all.Wait()
	})
}

func TestBadDeadlockBesideARealTicker(t *testing.T) {
	go func() {
		for range time.Tick(100 * time.Millisecond) {
		}
	}()
	synctest.Test(t, deadlock)
}

func TestBadDeadlockBesideATicker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tick(t)
		deadlock(t)
	})
}

func TestBadDeadlockBesideAHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		go func() {
			for range 2_000_000 {
				time.Sleep(time.Second)
			}
			panic("the heartbeat has no end")
		}()
		deadlock(t)
	})
}

func TestBadDeadlockAfterUnlock(t *testing.T) { waitOutside(t, nothing, deadlock) }

func TestBadAfterUnlock(t *testing.T) {
	waitOutside(t, nothing, func(t *testing.T) { t.Error("wrong total") })
}

func TestBadAfterTimePasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		holdWhileSleeping(t)
		t.Error("wrong total")
	})
}

// sendsAfterUnlock has a bug that it would miss if Wait returned before the unlock.
func sendsAfterUnlock(t *testing.T, hold, release, wait func()) {
	ask := unlockOutside(release)
	done := make(chan struct{})
	synctest.Test(t, func(t *testing.T) {
		var sent atomic.Bool
		hold()
		go func() {
			wait()
			sent.Store(true)
			close(done)
		}()
		ask()
		synctest.Wait()
		if sent.Load() {
			t.Error("wrong total")
		}
		<-done
	})
}

func TestBadOnlyIfWaitWaits(t *testing.T) {
	var m sync.Mutex
	sendsAfterUnlock(t, m.Lock, m.Unlock, m.Lock)
}

func TestBadOnlyIfWaitWaitsForAReader(t *testing.T) {
	var rw sync.RWMutex
	sendsAfterUnlock(t, rw.RLock, rw.RUnlock, rw.Lock)
}
