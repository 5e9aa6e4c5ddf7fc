package seeds

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// A Test is a test function. It always runs alone, so that other tests cannot change what a seed does.
type Test struct {
	Package Package
	Name    string
	run     string // for -test.run: the name, and which of its subtests

	// MutexWait is the real time for which a bubble waits for a mutex that it holds itself, because a goroutine outside
	// may unlock that. After one such wait in vain, virtual time passes at once for the rest of the run.
	MutexWait time.Duration
	// Learns drops MutexWait for further seeds once a run has passed after a wait in vain.
	Learns bool
}

var testName = lazy.Regexp(`(?m)^(Test|Fuzz)\S*$`)

// Tests returns the tests of a package that its -run flag selects.
func (p Package) Tests(ctx context.Context) ([]Test, error) {
	cmd := exec.CommandContext(ctx, p.Binary, "-test.list=.")
	cmd.Dir = p.Dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("cannot list the tests of %s: %w\n%s", p.Dir, err, out)
	}
	pattern := ""
	p.Args = slices.DeleteFunc(slices.Clone(p.Args), func(arg string) bool {
		if v, ok := strings.CutPrefix(arg, "-test.run="); ok {
			pattern = v
			return true
		}
		return strings.HasPrefix(arg, "-test.v=") || strings.HasPrefix(arg, "-test.parallel=")
	})
	var tests []Test
	for _, name := range testName().FindAllString(string(out), -1) {
		run, err := narrow(pattern, name)
		if err != nil {
			return nil, fmt.Errorf("-run: %w", err)
		}
		if run != "" {
			tests = append(tests, Test{Package: p, Name: name, run: run})
		}
	}
	return tests, nil
}

// narrow limits a -run pattern to the test with this name. The result is empty if the pattern does not select it.
func narrow(pattern, name string) (string, error) {
	var out []string
	exact := "^" + name + "$"
	for _, alternative := range split(pattern, '|') {
		levels := split(alternative, '/')
		match, err := regexp.MatchString(levels[0], name)
		if err != nil {
			return "", err
		}
		if !match {
			continue
		}
		if len(levels) == 1 {
			return exact, nil
		}
		out = append(out, exact+"/"+strings.Join(levels[1:], "/"))
	}
	return strings.Join(out, "|"), nil
}

// split splits a regular expression at a character outside brackets, as package testing does.
func split(pattern string, at byte) (parts []string) {
	square := 0
	round := 0
	start := 0
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '\\':
			i++
		case c == '[':
			square++
		case c == ']' && square > 0:
			square--
		case c == '(' && square == 0:
			round++
		case c == ')' && square == 0:
			round--
		case c == at && square == 0 && round == 0:
			parts, start = append(parts, pattern[start:i]), i+1
		}
	}
	return append(parts, pattern[start:])
}
