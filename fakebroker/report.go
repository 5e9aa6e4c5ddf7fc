package fakebroker

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/report"
)

// This file decides when a cluster prints its report, and keeps what only the report needs. report_lines.go has the text.

// reportLines is the most that a report has, with its heading.
const reportLines = 40

// keptRules is how many fault rules a report can know.
const keptRules = 100

// keptTopics is how many of the topics that the test has waited for come first in a report.
const keptTopics = 4

// reporter is the part of a cluster that serves its report.
type reporter struct {
	refusals *report.Refusals // nil if the cluster prints no report
	isFork   bool

	mu        sync.Mutex
	test      TB // nil once the report was printed, or the test is over
	watcher   *report.Watcher
	rules     []injectedRule
	moreRules int
	waits     []*string // the calls of Await methods that have not returned
	awaited   []string  // topics, the latest last

	// A cluster that has only held the data for a failed fork has nothing to report.
	wasForked      bool
	requestsAtFork int64 // at the first one
	forkHasFailed  bool
}

type injectedRule struct {
	rule fault.Rule
	*fault.Injection
}

// failer is a TB that knows whether its test has failed.
type failer interface{ Failed() bool }

// canFail reports whether a TB has a method Failed that works.
func canFail(tb TB) bool {
	t, ok := tb.(failer)
	return ok && works(func() { t.Failed() })
}

// works reports whether f returns without a panic. A TB has only promised its own methods. Others may be those of a nil
// testing.TB that it embeds, or of a zero testing.T.
func works(f func()) (ok bool) {
	defer func() { ok = recover() == nil }()
	f()
	return true
}

// reportTo has the cluster print its report if the test fails, or is about to time out.
func (k *Cluster) reportTo(tb TB) {
	tb.Helper()
	watcher := k.watchTimeout(tb)
	r := &k.reporter
	r.mu.Lock()
	r.test, r.watcher = tb, watcher
	r.mu.Unlock()

	tb.Cleanup(func() {
		tb.Helper()
		watcher.Stop()
		k.reportIfFailed()
		r.mu.Lock()
		defer r.mu.Unlock()
		r.test = nil
	})
}

// timedTest is a TB to which the timeout of go test applies. A benchmark is none.
type timedTest interface {
	Name() string
	Deadline() (time.Time, bool)
}

func (k *Cluster) watchTimeout(tb TB) *report.Watcher {
	t, ok := tb.(timedTest)
	var name string
	var deadline time.Time
	isTimed := ok && works(func() {
		name = t.Name()
		if !k.inBubble { // there Deadline panics
			deadline, _ = t.Deadline()
		}
	})
	if !isTimed {
		return nil
	}
	if !deadline.IsZero() {
		report.SetDeadline(deadline)
	}

	runs := func() bool { return len(k.runners()) > 0 }
	return report.BeforeTimeout(k.inBubble, runs, func(fromOutside bool) {
		event := name + " is about to time out"
		if fromOutside && runs() {
			event += ", and its virtual time stands still or crawls"
		}
		// One write, so that the reports of parallel tests do not mix.
		fmt.Fprint(os.Stderr, strings.Join(append([]string{k.reporter.heading(event)}, describe(k, !fromOutside)...), "\n    ")+"\n")
	})
}

func (r *reporter) heading(event string) string {
	if r.isFork {
		return "fakebroker: " + event + ". Its fork has seen this:"
	}
	return "fakebroker: " + event + ". Its cluster has seen this:"
}

// reportIfFailed prints the report, at most once. It is called at the end of the test, and before a Close that the test
// has deferred.
func (k *Cluster) reportIfFailed() {
	r := &k.reporter
	r.mu.Lock()
	tb := r.test
	forkHasFailed, before := r.forkHasFailed, r.requestsAtFork
	r.mu.Unlock()
	if tb == nil {
		return
	}
	tb.Helper()
	if !hasFailed(tb.(failer)) || (forkHasFailed && k.allRequests() <= before) {
		return
	}

	r.mu.Lock()
	isFirst := r.test != nil
	r.test = nil
	r.mu.Unlock()
	if isFirst {
		tb.Logf("%s\n%s", r.heading("the test has failed"), strings.Join(describe(k, true), "\n"))
	}
}

// hasFailed also reports a panic that has run the caller. Package testing counts that only after the cleanups.
func hasFailed(t failer) bool {
	if t.Failed() {
		return true
	}
	var callers [32]uintptr
	for _, pc := range callers[:runtime.Callers(2, callers[:])] {
		if runtime.FuncForPC(pc-1).Name() == "runtime.gopanic" {
			return true
		}
	}
	return false
}

func (k *Cluster) allRequests() (n int64) {
	for _, m := range k.apiMetrics(nil) {
		n += m.Requests
	}
	return n
}

// leaveReportTo keeps k quiet if the test of a fork fails, unless k has had requests since. A subtest fails the test
// around it, too.
func (k *Cluster) leaveReportTo(tb TB) {
	r := &k.reporter
	if r.refusals == nil {
		return
	}
	requests := k.allRequests()
	r.mu.Lock()
	if !r.wasForked {
		r.wasForked, r.requestsAtFork = true, requests
	}
	r.mu.Unlock()

	tb.Cleanup(func() {
		failed := false
		switch t := tb.(type) {
		case interface{ FailedOnCopy() bool }: // the harness
			failed = t.FailedOnCopy()
		case failer:
			failed = canFail(tb) && hasFailed(t)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.forkHasFailed = r.forkHasFailed || failed
	})
}

// brokerHasStarted lets the watch for the timeout continue.
func (r *reporter) brokerHasStarted() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.watcher.Resume()
}

// noteAwaited marks a topic that matters to the test.
func (r *reporter) noteAwaited(topic string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.refusals != nil && !slices.Contains(r.awaited, topic) {
		r.awaited = append(r.awaited[max(len(r.awaited)-keptTopics+1, 0):], topic)
	}
}

func (r *reporter) addRule(rule fault.Rule, in *fault.Injection) {
	if r.refusals == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.rules) < keptRules {
		r.rules = append(r.rules, injectedRule{rule, in})
	} else {
		r.moreRules++
	}
}

// waiting notes what the test waits for, until done is called. The stacks of a timeout show no arguments.
func (r *reporter) waiting(format string, args ...any) (done func()) {
	if r.refusals == nil {
		return func() {}
	}
	what := new(fmt.Sprintf(format, args...))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waits = append(r.waits, what)

	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.waits = slices.DeleteFunc(r.waits, func(other *string) bool { return other == what })
	}
}
