package seedtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replay/seeds"
)

// Report runs tests with many seeds, and prints the failures and a summary.
type Report struct {
	cli.Streams
	cmd   *Cmd
	began time.Time

	runs, all uint64
	progress  *cli.Progress
	unseeded  []string // tests that do not use testing/synctest, so that seeds change nothing
	failures  []*seedFailure
}

// NewReport returns a report of runs that start now.
func NewReport(c *Cmd, io cli.Streams) *Report {
	return &Report{Streams: io, cmd: c, began: time.Now(), progress: cli.NewProgress(io.Err, progressSteps)}
}

// seedFailure is a failed test, with the first seed that failed and the number of further ones.
type seedFailure struct {
	seeds.Run
	more   int
	others []string // the first maxOtherSeeds of the further seeds
}

const maxOtherSeeds = 50

// Run runs each test with the seeds first to last. A test that does not use testing/synctest runs once.
func (s *Report) Run(ctx context.Context, tests []seeds.Test, first, last uint64) error {
	s.all = uint64(len(tests)) * (last - first + 1)
	var seeded []seeds.Test
	err := seeds.Explore(ctx, tests, first, first, s.cmd.Parallel, func(r seeds.Run) bool {
		if r.Bubble {
			seeded = append(seeded, r.Learned())
		} else {
			s.unseeded = append(s.unseeded, r.Test.Name)
			s.all -= last - first
		}
		return s.Add(r)
	})
	moreSeeds := first < last && len(seeded) > 0
	goesOn := len(s.failures) == 0 || s.cmd.KeepGoing
	if err == nil && moreSeeds && goesOn {
		err = seeds.Explore(ctx, seeded, first+1, last, s.cmd.Parallel, s.Add)
	}
	s.progress.Done()
	for _, f := range s.failures { // also after Ctrl-C
		s.describe(ctx, f)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	} else if err != nil {
		return cli.UsageError(err)
	}
	return s.printSummary(len(seeded))
}

// Add records the result of one run. It returns false if the remaining runs should be skipped.
func (s *Report) Add(r seeds.Run) bool {
	s.runs++
	s.showProgress()
	if !r.Failed {
		return true
	}
	i := slices.IndexFunc(s.failures, func(f *seedFailure) bool {
		return f.Test.Name == r.Test.Name && f.Test.Package.Dir == r.Test.Package.Dir
	})
	if i >= 0 {
		f := s.failures[i]
		f.more++
		if f.more <= maxOtherSeeds {
			f.others = append(f.others, fmt.Sprint(r.Seed))
		}
	} else {
		s.failures = append(s.failures, &seedFailure{Run: r})
	}
	return s.cmd.KeepGoing
}

// deadlockAtMutex reports whether a run has ended in a deadlock in which a goroutine waits for a mutex.
func deadlockAtMutex(r seeds.Result) bool {
	return bytes.Contains(r.Output, deadlock) && mutexWait().Match(r.Output)
}

// explainWait says that a deadlock may have missed an unlock from outside.
func explainWait(io cli.Streams, t seeds.Test, r seeds.Result) {
	if !deadlockAtMutex(r) {
		return
	}
	switch {
	case t.MutexWait == 0:
		io.Println("This run did not wait for a mutex to be unlocked from outside the bubble. " +
			"If your test needs that, set --mutex-wait to 5s or more.")
	case r.WaitedInVain:
		io.Printf("The bubble waited %v for a mutex that it holds itself, and then let virtual time pass. "+
			"If a goroutine outside is to unlock that mutex, raise --mutex-wait.\n", t.MutexWait)
	}
}

// showProgress reports how many runs have ended.
func (s *Report) showProgress() {
	rate := float64(s.runs) / time.Since(s.began).Seconds()
	status := fmt.Sprintf("%d of %s, %.0f a second", s.runs, cli.Count(int(s.all), "run"), rate)
	if len(s.failures) > 0 {
		status += ", " + cli.Count(len(s.failures), "test") + " failed"
	}
	s.progress.SetOrLog(int64(progressSteps*float64(s.runs)/float64(s.all)), status)
}

// progressSteps is the length of the bar. It does not count runs, because their number shrinks with each test that
// has no bubble.
const progressSteps = 10_000

// describe prints a failure, runs its seed again to see whether it repeats, and prints the command for that.
func (s *Report) describe(ctx context.Context, f *seedFailure) {
	s.Printf("--- FAIL: %s with seed %d\n%s", f.Test.Name, f.Seed, Excerpt(f.Output))
	if f.more > 0 {
		s.Printf("%s more failed, first: %s\n", cli.Count(f.more, "seed"), strings.Join(f.others, " "))
	}
	repeated, again, err := runAgain(ctx, f.Run)
	command := fmt.Sprintf("ottla test --seed %d %s -run '^%s$' -v", f.Seed, packageArg(f.Test.Package.Dir), f.Test.Name)
	if repeated.MutexWait != defaultMutexWait {
		command += " --mutex-wait " + repeated.MutexWait.String()
	}
	if len(s.cmd.GoTest) > 0 {
		command += " -- " + strings.Join(s.cmd.GoTest, " ")
	}
	if f.Stuck {
		s.Println("A goroutine ran for ten seconds without a pause. Such a run may not repeat.")
	}
	explainWait(s.Streams, f.Test, f.Result)
	switch {
	case err != nil:
	case !f.Bubble:
		s.Printf("This test has no testing/synctest bubble: the seed changes nothing. Use go test.\n\n")
		return
	case again.Same(f.Result):
		s.Printf("The seed repeats it. To see everything:\n")
	case again.Failed:
		s.Printf("The same seed fails again, but not in the same way. To see everything:\n")
	default:
		s.Printf("The same seed passed when it ran again: something outside the bubble plays a part, such as real time or the network. To try again:\n")
	}
	s.Printf("\n    %s\n\n", command)
}

// runAgain repeats a failed run, and returns the test as it has run. It leaves out a wait that was in vain, if the
// failure is the same without it.
func runAgain(ctx context.Context, r seeds.Run) (seeds.Test, seeds.Result, error) {
	if r.WaitedInVain && !deadlockAtMutex(r.Result) {
		quick := r.Test
		quick.MutexWait = 0
		if again, err := quick.Run(ctx, r.Seed, nil); err == nil && again.Same(r.Result) {
			return quick, again, nil
		}
	}
	again, err := r.Test.Run(ctx, r.Seed, nil)
	return r.Test, again, err
}

// packageArg returns a package's directory as an argument for go test, such as ./orders.
func packageArg(dir string) string {
	if here, err := os.Getwd(); err == nil {
		if rel, err := filepath.Rel(here, dir); err == nil && !strings.HasPrefix(rel, "..") {
			return "." + strings.TrimPrefix("/"+filepath.ToSlash(rel), "/.")
		}
	}
	return dir
}

// printSummary prints the summary, and returns an error if a test failed.
func (s *Report) printSummary(seeded int) error {
	if len(s.unseeded) > 0 {
		slices.Sort(s.unseeded)
		names := strings.Join(s.unseeded[:min(len(s.unseeded), 5)], ", ")
		if more := len(s.unseeded) - 5; more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}
		s.Printf("%s without a testing/synctest bubble ran once, because seeds change nothing there: %s\n", cli.Count(len(s.unseeded), "test"), names)
	}
	took := time.Since(s.began)
	s.Printf("%s of %s in %s, %.0f a second: ", cli.Count(int(s.runs), "run"),
		cli.Count(seeded+len(s.unseeded), "test"), took.Round(100*time.Millisecond), float64(s.runs)/took.Seconds())
	if len(s.failures) == 0 {
		s.Println("all passed")
		return nil
	}
	s.Printf("%s failed\n", cli.Count(len(s.failures), "test"))
	return errors.New("tests failed")
}

const (
	ExcerptHead = 15
	ExcerptTail = 45
)

var goroutine = lazy.Regexp(`(?m)^goroutine \d+ .*:$`)

var deadlock = []byte("panic: deadlock")

var mutexWait = lazy.Regexp(`\[sync\.(RW)?Mutex\.`)

// secondStack chooses the stack to show after the first. After a deadlock, that is one that waits for a mutex.
func secondStack(output []byte, headers [][]int) []byte {
	chosen := 1
	if bytes.Contains(output, deadlock) {
		waits := func(header []int) bool { return mutexWait().Match(output[header[0]:header[1]]) }
		chosen += max(0, slices.IndexFunc(headers[1:], waits))
	}
	if chosen+1 < len(headers) {
		output = output[:headers[chosen+1][0]]
	}
	return output[headers[chosen][0]:]
}

// Excerpt shortens a failed test's output to its start and its end. It keeps the stacks of two goroutines at most.
func Excerpt(output []byte) string {
	left := ""
	if stacks := goroutine().FindAllIndex(output, -1); len(stacks) > 2 {
		left = fmt.Sprintf("    ... and %d other goroutines\n", len(stacks)-2)
		output = slices.Concat(output[:stacks[1][0]], secondStack(output, stacks))
	}
	lines := strings.Split(strings.TrimRight(string(output), "\n"), "\n")
	if omitted := len(lines) - ExcerptHead - ExcerptTail; omitted > 0 {
		lines = slices.Replace(lines, ExcerptHead, ExcerptHead+omitted, fmt.Sprintf("... %d lines", omitted))
	}
	return "    " + strings.Join(lines, "\n    ") + "\n" + left
}
