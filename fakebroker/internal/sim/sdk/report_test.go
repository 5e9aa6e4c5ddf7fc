//go:build explore

package sdk

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// report has the findings by their kind, and within a kind by the program that they shrink to.
type report map[string][]*group

type group struct {
	seeds  []uint64
	shrunk program
	result result
	repeat string   // the command for the first seed
	others []uint64 // seeds of the same kind that were not shrunk
}

// add shrinks a failing program, unless it contains one that was shrunk before: shrinking costs as much as a hundred
// seeds.
func (r report) add(t *testing.T, seed uint64, p program, failed result) {
	kind := failed.kind()
	for _, g := range r[kind] {
		if p.contains(g.shrunk) {
			g.seeds = append(g.seeds, seed)
			return
		}
	}
	if n := len(r[kind]); n > 0 && n >= *shrinks {
		r[kind][n-1].others = append(r[kind][n-1].others, seed)
		return
	}
	g := &group{seeds: []uint64{seed}, shrunk: p, result: failed, repeat: repeatCommand(seed, effortOf(t))}
	if *shrinks > 0 {
		g.shrunk = shrink(p, func(q program) bool {
			again := runSeed(t, seed, q)
			if again.finding == nil || again.kind() != kind {
				return false
			}
			g.result = again
			return true
		})
	}
	if r[kind] = append(r[kind], g); *keepGoing {
		t.Logf("seed %d: %v", seed, g) // a long run shows with -v what it has found so far
	}
}

func (g *group) String() string {
	trace, seen := g.result.trace, map[string]int{}
	if !*requests { // lines that differ only in their numbers appear twice at most
		trace = slices.DeleteFunc(slices.Clone(trace), func(line string) bool {
			line = numbers.ReplaceAllString(strings.TrimSpace(line), "")
			seen[line]++
			return seen[line] > 2 && !strings.Contains(line, "{Do:")
		})
	}
	return fmt.Sprintf("%s: %s\n%v\n%s\n", g.result.kind(), g.result.detail, g.shrunk, strings.Join(trace, "\n"))
}

func (r report) String() string {
	var b strings.Builder
	for _, kind := range slices.Sorted(maps.Keys(r)) {
		for _, g := range r[kind] {
			if !*keepGoing {
				return fmt.Sprintf("%vrepeat it: %s", g, g.repeat)
			}
			fmt.Fprintf(&b, "\n%s: %d seeds, first %v\n%v\n", kind, len(g.seeds), g.seeds[:min(5, len(g.seeds))], g.shrunk)
			fmt.Fprintf(&b, "repeat it: %s\n", g.repeat)
			if len(g.others) > 0 {
				fmt.Fprintf(&b, "%s: %d more seeds, not shrunk, first %v\n", kind, len(g.others), g.others[:min(10, len(g.others))])
			}
		}
	}
	return b.String()
}

// repeatCommand returns the command that runs a seed again, in the root of the repository.
func repeatCommand(seed uint64, e effort) string {
	const dir = "./fakebroker/internal/sim/sdk"
	order := os.Getenv("OTTLA_SEED")
	if order == "" {
		return fmt.Sprintf("OTTLA_EFFORT=seed=%d go test -tags explore %s -run TestExplore", seed, dir)
	}
	// Earlier programs of the process can change the order of goroutines, through the garbage collector. So the
	// command has the same seeds and flags.
	command := fmt.Sprintf("ottla test --seed %s --timeout 1h -v --run 'TestExplore$' %s -- -tags explore", order, dir)
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			command += fmt.Sprintf(" '-%s=%s'", f.Name, f.Value)
		}
	})
	return e.variable() + command
}
