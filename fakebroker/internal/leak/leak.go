// Package leak finds the goroutines that a test leaves behind, for fakebroker.CheckLeaks.
package leak

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"time"
)

// These limits decide when Await reports a goroutine. Time alone is not enough: on a busy machine the process may
// not run for a second, and goroutines that are about to end would be reported.
const (
	leakQuietTime = time.Second // no stack has changed for this long,
	leakSamples   = 100         // and in this many samples;
	leakLimit     = time.Minute // or stacks still change after this long
	leakTick      = 2           // work in no more samples than this is a periodic timer, as an idle broker has
)

// Running returns the ids of all goroutines but the caller's.
func Running() map[string]bool {
	ids := make(map[string]bool)
	for _, g := range goroutines() {
		ids[g.id] = true
	}
	return ids
}

// Await waits until only the goroutines in before are left, and returns "". If others have leaked, it returns a report
// with their stacks.
func Await(before map[string]bool) (report string) {
	detector := leakDetector{began: time.Now()}
	for ; ; time.Sleep(time.Millisecond) {
		left, busy := leftovers(goroutines(), before)
		if len(left) == 0 {
			return ""
		}
		if detector.leaked(time.Now(), left, busy) {
			return leakReport(left)
		}
	}
}

// leakDetector decides from successive samples whether the remaining goroutines have leaked.
type leakDetector struct {
	began, since time.Time // times of the first sample, and of the last that saw activity
	all, looks   int       // samples since each of those times
	working      int       // busy samples in a row
	last         map[string]string
}

// leaked takes one sample: the stacks of the remaining goroutines, and whether any goroutine can run. It reports
// whether they have leaked.
func (j *leakDetector) leaked(now time.Time, left map[string]string, busy bool) bool {
	j.working++
	if !busy {
		j.working = 0
	}
	if j.working > leakTick || (!busy && !maps.Equal(left, j.last)) {
		j.last = left
		j.since = now
		j.looks = 0
	}
	j.all++
	j.looks++
	if now.Sub(j.began) >= leakLimit && j.all >= leakSamples {
		return true
	}
	return !busy && now.Sub(j.since) >= leakQuietTime && j.looks >= leakSamples
}

// activeStates are the states of goroutines that run or wait only for a processor.
var activeStates = []string{"running", "runnable", "preempted"}

// leftovers returns the stacks of the goroutines that are not in before, by id. busy reports whether any goroutine can
// run, in which case the others may be waiting for it.
func leftovers(now []goroutine, before map[string]bool) (left map[string]string, busy bool) {
	left = make(map[string]string)
	for _, g := range now {
		busy = busy || slices.Contains(activeStates, g.state)
		if before[g.id] || strings.Contains(g.stack, "os/signal.loop(") { // the runtime's, from the first Notify on
			continue
		}
		left[g.id] = g.stack
		busy = busy || g.state == "syscall"
	}
	return left, busy
}

func leakReport(left map[string]string) string {
	stacks := slices.Sorted(maps.Values(left))
	head := "1 goroutine of the test is left"
	if n := len(left); n != 1 {
		head = fmt.Sprintf("%d goroutines of the test are left", n)
	}
	hint := ""
	if strings.Contains(strings.Join(stacks, ""), "fakebroker/internal/server") {
		hint = "\nOne belongs to a broker: call CheckLeaks before Start, and close clusters made by New."
	}
	return fmt.Sprintf("fakebroker.CheckLeaks: %s:%s\n\n%s", head, hint, strings.Join(stacks, "\n\n"))
}

// A goroutine is one entry of a stack dump.
type goroutine struct {
	id    string // "goroutine 17": never used again
	state string // as runtime.Stack has it: "select", "runnable"
	stack string
}

// goroutines are all goroutines but the caller's.
func goroutines() []goroutine {
	buf := make([]byte, 64<<10)
	n := runtime.Stack(buf, true)
	for n == len(buf) {
		buf = make([]byte, 2*len(buf))
		n = runtime.Stack(buf, true)
	}
	var all []goroutine
	for _, stack := range strings.Split(string(buf[:n]), "\n\n")[1:] { // the caller comes first
		// goroutine 17 [select, 2 minutes, locked to thread]:
		head, frames, _ := strings.Cut(stack, "\n")
		id, more, _ := strings.Cut(head, " [")
		state := strings.TrimSpace(more[:max(strings.IndexAny(more, ",(]"), 0)])
		// Drop the wait time, which would look like a change.
		g := goroutine{id: id, state: state, stack: fmt.Sprintf("%s [%s]:\n%s", id, state, frames)}
		all = append(all, g)
	}
	return all
}
