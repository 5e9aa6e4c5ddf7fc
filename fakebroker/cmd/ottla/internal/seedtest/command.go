package seedtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replay/seeds"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// Cmd runs the tests of any Go module with random seeds that decide the goroutine schedule.
type Cmd struct {
	Packages  []string      `arg:"" optional:"" name:"package" help:"Packages to test, as for go test. Default: the one in this directory. Write other flags of go test after --."`
	Seeds     string        `default:"100" placeholder:"N" help:"Run each test N times, with the seeds 1 to N. For others, name a range, as in 1001-2000 (default: 100)."`
	Seed      *uint64       `placeholder:"N" help:"Run each test once, with this seed."`
	Pattern   string        `name:"run" placeholder:"REGEXP" help:"Run only tests whose names match, as in go test."`
	Verbose   bool          `short:"v" help:"Show the whole output of the tests. Needs --seed."`
	KeepGoing bool          `help:"Continue after a failure, and count the seeds that fail."`
	Parallel  int           `placeholder:"N" help:"Run N tests at the same time (default: the number of processors)."`
	GoTest    []string      `hidden:"" sep:"none" help:"Flags for go test. Users write them after --."`
	Timeout   time.Duration `default:"1m" help:"Stop a test that takes longer than this with one seed, in real time."`

	MutexWait *time.Duration `placeholder:"DURATION" help:"Wait this long, in real time, for a goroutine outside the bubble to unlock a mutex that the bubble holds (default: 5s, and 0 once a seed of the test has passed without that unlock)."`

	WriteOverlay string `placeholder:"FILE" help:"Run no test. Write a file for 'go test -overlay', with which virtual time passes while a goroutine waits for a mutex."`
}

const defaultMutexWait = 5 * time.Second

// Help is the long text of --help.
func (Cmd) Help() string {
	return `A test inside testing/synctest already has a virtual clock. 'ottla test' also takes its random choices from a seed:
the next goroutine to run, the case of a select, the order of maps, math/rand and crypto/rand. The same seed gives
the same run. The code under test needs no change.

    ottla test --seeds 1000 ./orders                   look for a seed that fails
    ottla test --seed 217 ./orders -run TestShip -v    run it again, and show everything
    ottla test ./orders -- -race -tags integration     flags of go test

A test can read its seed from the environment variable OTTLA_SEED.

Virtual time also passes while a goroutine waits for a mutex that its own bubble holds. sarama and franz-go need that.
Before it does, a test waits once for an unlock from outside the bubble; --mutex-wait 0 saves that time.
--write-overlay gives the same to a plain go test, without seeds or that wait. In both cases a test finds OTTLA_OVERLAY=1.

The seed does not control real networks and files, other processes, goroutines outside the synctest bubble, or C code.
A run that allocates more than 256 MB starts the garbage collector, and may differ from then on. A seed repeats on
the same machine, with the same Go version and the same code. This is verified on Linux. On every system each failure
runs a second time, and the report says whether it repeats.

The first run compiles the standard library, which takes about a minute. The exit code is 0 if all tests passed,
1 if a test failed, and 2 if the tests could not run.`
}

// Run builds the tests, runs them, and reports.
func (c *Cmd) Run(ctx context.Context, io cli.Streams) error {
	if c.WriteOverlay != "" {
		return c.writeOverlay(ctx, io)
	}
	if c.MutexWait != nil && *c.MutexWait < 0 {
		return cli.Usagef("--mutex-wait %v: expected 0 or more", *c.MutexWait)
	}
	first, last, err := c.seeds()
	if err != nil {
		return cli.UsageError(err)
	}
	tests, err := c.build(ctx, io)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	} else if err != nil {
		return cli.UsageError(err)
	}
	if len(tests) == 0 {
		return cli.Usagef("no tests to run")
	}
	if c.Verbose {
		return c.show(ctx, io, tests, first)
	}
	if c.Parallel <= 0 {
		c.Parallel = runtime.NumCPU()
	}
	return NewReport(c, io).Run(ctx, tests, first, last)
}

// seeds returns the first and the last seed to run.
func (c *Cmd) seeds() (first, last uint64, err error) {
	if c.Seed != nil {
		return *c.Seed, *c.Seed, nil
	}
	if c.Verbose {
		return 0, 0, errors.New("-v shows one run: name it with --seed N")
	}
	from, to, isRange := strings.Cut(c.Seeds, "-")
	if !isRange {
		from, to = "1", c.Seeds
	}
	first, wrongFirst := when.Uint(from, 63)
	last, wrongLast := when.Uint(to, 63)
	if wrongFirst != nil || wrongLast != nil || first > last {
		return 0, 0, fmt.Errorf("--seeds %s: expected a number above 0, or a range such as 1001-2000", c.Seeds)
	}
	return first, last, nil
}

// cacheDir returns the directory for overlays and test binaries.
func cacheDir() (string, error) {
	cache, err := os.UserCacheDir()
	return filepath.Join(cache, "ottla", "test"), err
}

// build returns the tests that the command line selects.
func (c *Cmd) build(ctx context.Context, io cli.Streams) (tests []seeds.Test, err error) {
	cache, err := cacheDir()
	if err != nil {
		return nil, err
	}
	tools, err := seeds.Prepare(ctx, ".", cache)
	if err != nil {
		return nil, err
	}
	if warning := tools.Warning(); warning != "" {
		io.Notef("%s", warning)
	}
	slow := time.AfterFunc(3*time.Second, func() {
		io.Notef("compiling the tests; the first time also the standard library, about a minute")
	})
	defer slow.Stop()
	packages, err := tools.Build(ctx, slices.Concat([]string{"-run=" + c.Pattern, "-timeout=" + c.Timeout.String()}, c.Packages, c.GoTest), cache, io.Err)
	for _, p := range packages {
		some, err := p.Tests(ctx)
		if err != nil {
			return nil, err
		}
		for _, t := range some {
			t.MutexWait, t.Learns = defaultMutexWait, true
			if c.MutexWait != nil {
				t.MutexWait, t.Learns = *c.MutexWait, false
			}
			tests = append(tests, t)
		}
	}
	return tests, err
}

// show runs the tests with one seed, and passes their output through.
func (c *Cmd) show(ctx context.Context, io cli.Streams, tests []seeds.Test, seed uint64) error {
	failed := 0
	for _, t := range tests {
		r, err := t.Run(ctx, seed, cli.Unescaped(io.Out))
		if err != nil {
			return err
		}
		if r.Failed {
			failed++
			explainWait(io, t, r)
		}
		if !r.Bubble {
			io.Notef("%s has no testing/synctest bubble: the seed changes nothing there", t.Name)
		}
	}
	if failed > 0 {
		return fmt.Errorf("%s failed with seed %d", cli.Count(failed, "test"), seed)
	}
	return nil
}
