package fakebroker

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/report"
)

// This file decides when a cluster prints its report, and keeps what only the report needs. report_lines.go has the text.

// reportLines is the most that a report has, with its heading.
const reportLines = 40

// keptRules is how many fault rules a report can know.
const keptRules = 100

// reporter is the part of a cluster that serves its report.
type reporter struct {
	refusals *report.Refusals // nil if the cluster prints no report
	test     string           // its name
	// isExplained says that a failure has been reported by a fork or by the harness, for which this cluster only had the data.
	isExplained atomic.Bool

	mu        sync.Mutex
	rules     []injectedRule
	moreRules int
	waits     []*string // the calls of Await methods that have not returned
}

type injectedRule struct {
	rule fault.Rule
	*fault.Injection
}

// failer is a TB that knows whether its test has failed.
type failer interface{ Failed() bool }

func nameOf(tb TB) string {
	if t, ok := tb.(interface{ Name() string }); ok {
		return t.Name()
	}
	return "a test"
}

// reportTo has the cluster print its report if the test fails, or is about to time out.
func (k *Cluster) reportTo(tb TB) {
	tb.Helper()
	if t, ok := tb.(interface{ Deadline() (time.Time, bool) }); ok && !k.inBubble { // it panics in a bubble
		if deadline, has := t.Deadline(); has {
			report.SetDeadline(deadline)
		}
	}

	name := nameOf(tb)
	k.reporter.test = name
	stop := report.BeforeTimeout(k.inBubble, func(fromOutside bool) {
		heading := "fakebroker: " + name + " is about to time out. Its cluster has seen this:"
		if fromOutside {
			heading = "fakebroker: " + name + " is about to time out, and its virtual time stands still. Its cluster has seen this:"
		}
		// One write, so that the reports of parallel tests do not mix.
		fmt.Fprint(os.Stderr, strings.Join(append([]string{heading}, describe(k, !fromOutside)...), "\n    ")+"\n")
	})
	tb.Cleanup(func() {
		tb.Helper()
		stop()
		if tb.(failer).Failed() && !k.reporter.isExplained.Load() {
			tb.Logf("fakebroker: the test has failed. Its cluster has seen this:\n%s", strings.Join(describe(k, true), "\n"))
		}
	})
}

// leaveReportTo keeps k quiet if a failure is that of a fork, which has tb. A subtest fails the test around it, too.
func (k *Cluster) leaveReportTo(tb TB) {
	hasFailed := func() bool { return false }
	switch t := tb.(type) {
	case interface{ FailedOnCopy() bool }: // the harness
		hasFailed = t.FailedOnCopy
	case failer:
		if nameOf(tb) != k.reporter.test {
			hasFailed = t.Failed
		}
	}

	tb.Cleanup(func() {
		if hasFailed() {
			k.reporter.isExplained.Store(true)
		}
	})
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
