package fakebroker_test

import (
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// recorder is a test that can fail without failing the real one.
type recorder struct {
	testing.TB
	cleanups []func()
	failed   string
}

func (r *recorder) Cleanup(f func())                  { r.cleanups = append(r.cleanups, f) }
func (r *recorder) Fatalf(format string, args ...any) { r.failed = fmt.Sprintf(format, args...) }
func (r *recorder) Logf(string, ...any)               {}
func (r *recorder) end() {
	for i := len(r.cleanups) - 1; i >= 0; i-- {
		r.cleanups[i]()
	}
}

func TestCheckLeaksNamesWhatIsLeft(t *testing.T) {
	clean := &recorder{TB: t}
	fakebroker.CheckLeaks(clean)
	k := fakebroker.Start(clean, fakebroker.Topic("orders", 1))
	require.Zero(t, produce(connect(t, k), "orders", 0, batch(t, "x")).ErrorCode)
	clean.end()
	require.Empty(t, clean.failed)

	leaky := &recorder{TB: t}
	fakebroker.CheckLeaks(leaky)
	stop := make(chan struct{})
	go leaked(stop)
	leaky.end()
	require.Contains(t, leaky.failed, "1 goroutine of the test is left")
	require.Contains(t, leaky.failed, "leaked")
	require.NotContains(t, leaky.failed, "One belongs to a broker")
	close(stop)

	early := &recorder{TB: t}
	var started fakebroker.TB = &recorder{TB: t} // whose cleanups come later
	fakebroker.CheckLeaks(early)
	fakebroker.Start(started)
	early.end()
	require.Contains(t, early.failed, "call CheckLeaks before Start")
	started.(*recorder).end()
}

// What is about to end is waited for, however long the machine takes for it: here a second goroutine is at work, and the
// first waits, longer than a leak may look the same.
func TestCheckLeaksWaitsForWhatIsAboutToEnd(t *testing.T) {
	var over atomic.Bool
	var worker sync.WaitGroup
	defer worker.Wait()
	defer over.Store(true)
	worker.Go(func() { // outside the bubble, where it would stop the time
		for !over.Load() {
			runtime.Gosched()
		}
	})

	synctest.Test(t, func(t *testing.T) {
		r := &recorder{TB: t}
		fakebroker.CheckLeaks(r)
		var waiter sync.WaitGroup
		defer waiter.Wait()
		waiter.Go(func() { time.Sleep(1200 * time.Millisecond) })
		r.end()
		require.Empty(t, r.failed)
	})
}

func leaked(stop chan struct{}) { <-stop }
