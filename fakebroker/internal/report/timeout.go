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
// starts, by the flag. Nothing outside a bubble may wake a goroutine in it, so each watcher polls on its own clock. If
// that clock stands still, the alarm calls the watcher from outside.

const (
	longestWarning = 4 * time.Second
	pollInterval   = time.Second
)

// alarm is that of the process.
var alarm struct {
	mu       sync.Mutex
	warning  time.Duration // how long before the timeout it goes off
	timer    *time.Timer   // nil without a timeout
	watchers map[*watcher]struct{}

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
	callWatchers(func(w *watcher) bool { return !w.inBubble })
	time.Sleep(warning / 2)
	if alarm.isDue.Load() {
		callWatchers(func(*watcher) bool { return true })
	}
}

func callWatchers(wanted func(*watcher) bool) {
	alarm.mu.Lock()
	all := slices.Collect(maps.Keys(alarm.watchers))
	alarm.mu.Unlock()
	for _, w := range all {
		if wanted(w) {
			go w.call(w.inBubble) // ends with the report
		}
	}
}

type watcher struct {
	inBubble bool
	report   func(fromOutside bool)
	isOver   atomic.Bool
}

func (w *watcher) call(fromOutside bool) {
	if !w.isOver.Swap(true) {
		w.report(fromOutside)
	}
}

// BeforeTimeout calls report once, shortly before the timeout of go test, unless stop is called first. With fromOutside,
// the call comes from outside the caller's bubble, whose clock stands still. It must then touch no channel or timer of
// that bubble.
func BeforeTimeout(inBubble bool, report func(fromOutside bool)) (stop func()) {
	w := &watcher{inBubble: inBubble, report: report}
	alarm.mu.Lock()
	if alarm.watchers == nil {
		alarm.watchers = map[*watcher]struct{}{}
	}
	alarm.watchers[w] = struct{}{}
	alarm.mu.Unlock()

	// It also polls without a timeout, so that the flag does not change what a seed of 'ottla test' does.
	var poll *time.Timer
	poll = time.AfterFunc(time.Hour, func() {
		if alarm.isDue.Load() {
			w.call(false)
		}
		if !w.isOver.Load() {
			poll.Reset(pollInterval)
		}
	})
	poll.Reset(pollInterval) // only now may the function read poll

	return func() {
		w.isOver.Store(true)
		poll.Stop()
		alarm.mu.Lock()
		defer alarm.mu.Unlock()
		delete(alarm.watchers, w)
	}
}
