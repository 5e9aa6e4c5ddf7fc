package harness

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// outcome is the result of one run.
type outcome struct {
	End  ending
	Text string
	Idle []int // the indexes of the faults that have hit no request

	Skipped bool   // the run has passed, because it had nothing to test
	Unfit   bool   // the code cannot work in virtual time as it is, so other runs would fail in the same way
	LogAt   int64  // the size of the process's output when the failure began; 0: unknown
	log     string // that output, around LogAt
}

// ending is the way in which a run has ended.
type ending int

const (
	passed    ending = iota
	failed           // it has returned an error
	leaked           // it has passed, but left goroutines
	stalled          // virtual time passes, and it does not return
	frozen           // virtual time does not pass
	crashed          // its process has died
	unreached        // its process has not come as far as the run
)

// limits say when a run is given up.
type limits struct {
	Virtual time.Duration // for the whole run; 0: none
	Still   time.Duration // the real time that one second of virtual time may take
}

// stillLimit is the usual limits.Still. A second of a cluster under load takes about 10 ms.
const stillLimit = 10 * time.Second

// bubble is one run inside testing/synctest.
type bubble struct {
	start time.Time // zero: the year 2000
	limits

	id      atomic.Pointer[string] // as in the headers of stacks
	seconds atomic.Int64           // of virtual time
	result  atomic.Pointer[outcome]
	hidden  atomic.Pointer[[]string] // the labels of goroutines that are not under test
}

// run calls f in a new bubble. It returns even if f or its goroutines never do; those stay in the process.
func (b *bubble) run(t *testing.T, f func(*testing.T) error) outcome {
	ended := make(chan any, 1)
	go func() { // ends with the bubble
		defer func() { ended <- recover() }()
		synctest.Test(t, func(t *testing.T) { b.supervise(t, f) })
	}()

	// Ticks are counted, so that a process that was stopped, as by a debugger, loses no time.
	const tick = 100 * time.Millisecond
	ticks := time.NewTicker(tick)
	defer ticks.Stop()
	mutexWait, _ := time.ParseDuration(os.Getenv(mutexWaitEnv))
	var seen int64
	var suspect string
	for still := time.Duration(0); still < b.Still+mutexWait; still += tick {
		select {
		case reason := <-ended:
			return b.outcomeAfter(reason)
		case <-ticks.C:
		}
		if now := b.seconds.Load(); now != seen {
			seen = now
			still = 0
			suspect = ""
		}

		// A socket that nothing will wake needs no further wait. One look could miss bytes that are on their way.
		if still > 0 && still%(5*tick) == 0 {
			advice := idleSocket(b.stacks())
			if advice != "" && advice == suspect {
				break
			}
			suspect = advice
		}
	}

	if b.result.Load() != nil {
		return b.withLeak()
	}
	cause, unfit := standstill(t, b.stacks())
	text := fmt.Sprintf("virtual time stands still after %s: %s", b.elapsed(), cause)
	return outcome{End: frozen, Text: text + b.goroutines(), Unfit: unfit}
}

// mutexWaitEnv has the real time for which 'ottla test' holds virtual time at a mutex.
const mutexWaitEnv = "OTTLA_MUTEX_WAIT"

var errGoexit = errors.New("the run has called t.Fatal or runtime.Goexit")

// supervise is the bubble's main goroutine. Time stops when it returns.
func (b *bubble) supervise(t *testing.T, f func(*testing.T) error) {
	id := ownBubble()
	b.id.Store(&id)
	time.Sleep(time.Until(b.start))
	t.Cleanup(func() { time.Sleep(2 * time.Minute) }) // goroutines of some clients sleep after their Close

	returned := make(chan error, 1)
	go func() { // ends with f
		err := errGoexit
		defer func() { returned <- err }()
		err = f(t)
	}()

	seconds := time.NewTicker(time.Second)
	defer seconds.Stop()
	for b.Virtual == 0 || b.elapsed() < b.Virtual {
		select {
		case <-seconds.C:
			b.seconds.Add(1)
		case err := <-returned:
			b.result.Store(outcomeOf(err))
			return
		}
	}
	text := fmt.Sprintf("the test has not returned after %s, although its ctx has ended", b.elapsed())
	b.result.Store(&outcome{End: stalled, Text: text + b.goroutines()})
}

func (b *bubble) elapsed() time.Duration { return time.Duration(b.seconds.Load()) * time.Second }

func outcomeOf(err error) *outcome {
	if err == nil {
		return &outcome{}
	}
	return &outcome{End: failed, Text: err.Error()}
}

// outcomeAfter returns the outcome of a bubble that has ended. reason is the panic of synctest.Test, or nil.
func (b *bubble) outcomeAfter(reason any) outcome {
	switch {
	case reason == nil:
		return *b.result.Load()
	case strings.HasPrefix(fmt.Sprint(reason), "deadlock"):
		return b.withLeak()
	}
	panic(reason)
}

// withLeak returns the outcome of a run whose goroutines have outlived it.
func (b *bubble) withLeak() outcome {
	o := *b.result.Load()
	switch o.End {
	case passed:
		return outcome{End: leaked, Text: "the test has passed, but left goroutines behind" + b.goroutines()}
	case failed:
		o.Text += b.goroutines()
	}
	return o
}
