package report

import (
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// The timeout of go test ends the process with a panic, which runs no cleanup and drops what the tests have logged. So
// an alarm goes off shortly before it.
//
// Inside testing/synctest there is neither a real clock nor T.Deadline. The alarm is therefore set when the process
// starts, by the flag. Nothing outside a bubble may wake a goroutine in it, so a watcher there polls on its own clock. If
// it does not respond, the alarm calls the watcher from outside.

const (
	longestWarning = 4 * time.Second
	// pollInterval is in virtual time, of which a busy cluster needs about 10 ms for a second. Polls each second would add a
	// third to the cost of an idle one.
	pollInterval = 15 * time.Second
)

// alarm is that of the process.
var alarm struct {
	mu       sync.Mutex
	warning  time.Duration // how long before the timeout it goes off
	timer    *time.Timer   // nil without a timeout
	watchers map[*Watcher]struct{}

	isDue atomic.Bool
}

func init() {
	if timeout := timeoutOf(os.Args); timeout > 0 {
		alarm.warning = min(timeout/4, longestWarning)
		alarm.timer = time.AfterFunc(timeout-alarm.warning, goOff)
	}
}

// timeoutOf returns the value of -test.timeout, or 0. Package flag has not parsed it yet.
func timeoutOf(args []string) (timeout time.Duration) {
	for i, arg := range args {
		name, value, joined := strings.Cut(arg, "=")
		if name != "-test.timeout" && name != "--test.timeout" {
			continue
		}
		if !joined && i+1 < len(args) {
			value = args[i+1]
		}
		timeout, _ = time.ParseDuration(value) // package flag reports a bad value
	}
	return timeout
}

// SetDeadline corrects the alarm by T.Deadline, which does not count the time of TestMain. Call it outside of bubbles.
func SetDeadline(deadline time.Time) {
	alarm.mu.Lock()
	defer alarm.mu.Unlock()
	if alarm.timer == nil {
		alarm.warning = min(time.Until(deadline)/4, longestWarning)
		alarm.timer = time.AfterFunc(time.Until(deadline)-alarm.warning, goOff)
	}
	if left := time.Until(deadline) - alarm.warning; left > 0 {
		alarm.isDue.Store(false)
		alarm.timer.Reset(left)
	}
}

func goOff() {
	alarm.mu.Lock()
	warning := alarm.warning
	alarm.mu.Unlock()

	alarm.isDue.Store(true)
	callWatchers(func(w *Watcher) bool { return w.poll == nil })
	time.Sleep(warning / 2)
	if alarm.isDue.Load() {
		callWatchers(func(*Watcher) bool { return true })
	}
}

func callWatchers(wanted func(*Watcher) bool) {
	alarm.mu.Lock()
	all := slices.Collect(maps.Keys(alarm.watchers))
	alarm.mu.Unlock()
	for _, w := range all {
		if wanted(w) {
			go w.call(w.poll != nil) // ends with the report
		}
	}
}

// A Watcher waits for the alarm.
type Watcher struct {
	report func(fromOutside bool)
	poll   *time.Timer // nil outside of bubbles
	isOver atomic.Bool
}

func (w *Watcher) call(fromOutside bool) {
	if !w.isOver.Swap(true) {
		w.report(fromOutside)
	}
}

// BeforeTimeout calls report once, shortly before the timeout of go test, unless Stop is called first. With fromOutside,
// the call comes from outside the caller's bubble. It must then touch no channel or timer of that bubble.
//
// In a bubble, the watcher polls only while hasTimers reports that others keep its clock busy too. An idle bubble must
// still skip years at once, and find a deadlock.
func BeforeTimeout(inBubble bool, hasTimers func() bool, report func(fromOutside bool)) *Watcher {
	w := &Watcher{report: report}
	if inBubble { // also without a timeout, so that the flag does not change what a seed of 'ottla test' does
		w.poll = time.AfterFunc(time.Hour, func() {
			if alarm.isDue.Load() {
				w.call(false)
			}
			if hasTimers() {
				w.Resume()
			}
		})
		w.Resume() // only now may the function read w.poll
	}

	alarm.mu.Lock()
	defer alarm.mu.Unlock()
	if alarm.watchers == nil {
		alarm.watchers = map[*Watcher]struct{}{}
	}
	alarm.watchers[w] = struct{}{}
	return w
}

// Resume starts to poll again, after hasTimers was false.
func (w *Watcher) Resume() {
	if w != nil && w.poll != nil && !w.isOver.Load() {
		w.poll.Reset(pollInterval)
	}
}

// Stop ends the watch. A poll that is still pending does nothing.
func (w *Watcher) Stop() {
	if w == nil {
		return
	}
	w.isOver.Store(true)
	alarm.mu.Lock()
	defer alarm.mu.Unlock()
	delete(alarm.watchers, w)
}
