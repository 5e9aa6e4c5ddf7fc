package archtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A limit bounds a count. Its exceptions follow their counts down, so they only shrink.
type limit struct {
	what, remedy string
	most         int
	exceptions   map[string]int
	slack        int // how far a count may be below its exception, so that not every edit has to change the table
}

// violations returns a message for each count that is too high, and for each exception that is.
func (l limit) violations(counts map[string]int) []string {
	var found []string
	report := func(name, format string, args ...any) {
		found = append(found, fmt.Sprintf("%s has %d %s", name, counts[name], l.what)+fmt.Sprintf(format, args...))
	}
	for name, n := range counts {
		if _, excepted := l.exceptions[name]; !excepted && n > l.most {
			report(name, ", and the limit is %d: %s", l.most, l.remedy)
		}
	}
	for name, allowed := range l.exceptions {
		switch n := counts[name]; {
		case n > allowed:
			report(name, ", and may not grow beyond %d: %s", allowed, l.remedy)
		case n <= l.most:
			report(name, " now: delete its exception in rules_test.go")
		case n < allowed-l.slack:
			report(name, " now: lower its exception of %d in rules_test.go", allowed)
		}
	}
	slices.Sort(found)
	return found
}

func (l limit) check(t *testing.T, counts map[string]int) {
	t.Helper()
	assert.NotEmpty(t, counts)
	for _, message := range l.violations(counts) {
		t.Error(message)
	}
}

func TestExceptionsOnlyShrink(t *testing.T) {
	l := limit{what: "lines", remedy: "split it", most: 10, slack: 2,
		exceptions: map[string]int{"grown": 20, "kept": 20, "shrunk": 20, "small": 20}}
	assert.Equal(t, []string{
		"grown has 21 lines, and may not grow beyond 20: split it",
		"new has 11 lines, and the limit is 10: split it",
		"shrunk has 17 lines now: lower its exception of 20 in rules_test.go",
		"small has 10 lines now: delete its exception in rules_test.go",
	}, l.violations(map[string]int{"fine": 10, "grown": 21, "kept": 18, "new": 11, "shrunk": 17, "small": 10}))
}

func TestFilesHaveFewLines(t *testing.T) {
	counts := map[string]int{}
	for _, f := range handWritten(t) {
		counts[f.path] = strings.Count(f.text, "\n")
	}
	limit{what: "lines", remedy: "split it by noun", most: maxFileLines}.check(t, counts)
}
