// These tests wait for a mutex that their bubble has locked. The tests of the command ottla run them, and some must
// fail.
package unlocked

import (
	"os"
	"sync"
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

// failInFirstRun stands for a failure that does not repeat.
func failInFirstRun(t *testing.T) {
	if os.Getenv("OTTLA_PLAIN_MUTEXES") == "0" {
		t.Error("a rare failure")
	}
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

func TestBadDeadlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all sync.WaitGroup
		all.Go(func() { deadlock(t) })
		all.Wait()
	})
}

func TestBadDeadlockBesideATicker(t *testing.T) {
	go func() {
		for range time.Tick(100 * time.Millisecond) {
		}
	}()
	synctest.Test(t, deadlock)
}

func TestBadDeadlockAfterUnlock(t *testing.T) { waitOutside(t, nothing, deadlock) }

func TestBadBeforeUnlock(t *testing.T) { waitOutside(t, failInFirstRun, nothing) }

func TestBadAfterUnlock(t *testing.T) {
	waitOutside(t, nothing, func(t *testing.T) { t.Error("wrong total") })
}

func TestBadAfterTimePasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		holdWhileSleeping(t)
		t.Error("wrong total")
	})
}

// The second run passes only after it has given up plain mutexes.
func TestBadAfterUnlockAndTimePasses(t *testing.T) { waitOutside(t, nothing, holdWhileSleeping) }

// The second run passes, but no goroutine outside has unlocked a mutex in it.
func TestBadInFirstRunOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if os.Getenv("OTTLA_PLAIN_MUTEXES") == "0" {
			deadlock(t)
		}
	})
}
