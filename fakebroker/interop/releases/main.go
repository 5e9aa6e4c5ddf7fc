package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/scenario"
)

var (
	area  = flag.String("area", "", "one of "+strings.Join(scenario.Areas, ", ")+" (default all)")
	first = flag.Uint64("first", 1, "the first seed")
	seeds = flag.Uint64("seeds", 1000, "how many seeds of each area")
	jobs  = flag.Int("jobs", runtime.NumCPU(), "how many seeds to run at once")

	change = flag.String("change", "", "the checkout, release or commit to judge (default this tree)")

	seed    = flag.Uint64("seed", 0, "compare only this scenario of -area, and print all its measures")
	only    = flag.String("only", "", "with -seed: its choices as NAME=VALUE,...; all others are plain")
	withLog = flag.Bool("log", false, "with -seed: print the program's log on each side")
)

// errFlagged says that the comparison is complete, and has printed seeds that someone must read.
var errFlagged = errors.New(`some programs work worse: see "Compare with the releases" in .github/CONTRIBUTING.md`)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "releases:", err)
		os.Exit(1)
	}
}

func checkFlags() error {
	switch {
	case flag.NArg() > 0:
		return fmt.Errorf("unexpected argument %q: see -h", flag.Arg(0))
	case *area != "" && !slices.Contains(scenario.Areas, *area):
		return fmt.Errorf("there is no area %q: use %s", *area, strings.Join(scenario.Areas, ", "))
	case *seed != 0 && *area == "":
		return errors.New("-seed needs -area")
	case *seed == 0 && (*only != "" || *withLog):
		return errors.New("-only and -log need -seed")
	case *first == 0 || *jobs < 1:
		return errors.New("-first and -jobs must be at least 1")
	}
	_, err := scenario.Scenario{Only: *only}.Source(0)
	return err
}

func run(ctx context.Context) error {
	if err := checkFlags(); err != nil {
		return err
	}

	scratch, err := os.MkdirTemp("", "releases")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	sides, err := buildSides(ctx, scratch, *change)
	if err != nil {
		return err
	}

	if *seed != 0 {
		return show(ctx, sides, scenario.Scenario{Area: *area, Seed: *seed, Only: *only})
	}
	areas := scenario.Areas
	if *area != "" {
		areas = []string{*area}
	}
	return sweep{sides: sides, out: os.Stdout, first: *first, seeds: *seeds, jobs: *jobs}.run(ctx, areas)
}
