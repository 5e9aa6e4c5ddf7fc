package wiretest

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
)

// Effort returns full if the environment variable OTTLA_EFFORT is "full", and quick otherwise. The variable sets how
// much work a test does:
//
//	(empty)        a quick sample
//	full           the whole sweep
//	500            that many seeds, records or steps; see Seeds and Amount
//	seed=17        only this seed; see Seeds
//	seed=100-199   only these seeds
//
// Any other value fails the test. Call Effort, Seeds and Amount inside a test, and not in TestMain: only then does
// go test know that its cached result depends on the variable.
func Effort[T any](tb testing.TB, quick, full T) T {
	tb.Helper()
	if readEffort(tb).full {
		return full
	}
	return quick
}

// QuickCases returns the cases of a slow table test that are named in quick. If OTTLA_EFFORT is "full", it returns all
// cases. A name that is not in the table fails the test.
func QuickCases[V any](tb testing.TB, all map[string]V, quick ...string) map[string]V {
	tb.Helper()
	some := map[string]V{}
	for _, name := range quick {
		c, ok := all[name]
		if !ok {
			tb.Fatalf("the table has no case %q", name)
		}
		some[name] = c
	}
	return Effort(tb, some, all)
}

// LongTest marks a test that takes long even with its smallest sample. A plain go test skips it, so that a first run of
// all tests stays quick. The test does run if the flag -run or OTTLA_EFFORT is set, as in each run of Ottla's CI.
// Call LongTest first in a test.
func LongTest(tb testing.TB) {
	tb.Helper()
	isChosen := flag.Lookup("test.run").Value.String() != ""
	if !isChosen && readEffort(tb) == (effort{}) {
		tb.Skip("a long test: it runs with the flag -run, as in go test -run .")
	}
}

// Amount returns the number in OTTLA_EFFORT, or usual if the variable holds no number. The test defines the unit.
func Amount(tb testing.TB, usual int) int {
	tb.Helper()
	if n := readEffort(tb).amount; n > 0 {
		return n
	}
	return usual
}

// Seeds returns the seeds that OTTLA_EFFORT selects. A number n selects the seeds from 0 to n-1. If the variable
// selects none, Seeds returns the first usual seeds.
func Seeds(tb testing.TB, usual int) []uint64 {
	tb.Helper()
	e := readEffort(tb)
	count := e.seeds
	if count == 0 {
		count = Amount(tb, usual)
	}
	if count > maxSeeds {
		tb.Fatalf("OTTLA_EFFORT: %d seeds are too many for one run; the limit is %d", count, maxSeeds)
	}
	seeds := make([]uint64, count)
	for i := range seeds {
		seeds[i] = e.firstSeed + uint64(i)
	}
	return seeds
}

const maxSeeds = 10_000_000

// effort is a value of OTTLA_EFFORT. At most one of full, amount and seeds is set.
type effort struct {
	full      bool
	amount    int
	seeds     int // how many, from firstSeed on
	firstSeed uint64
}

func readEffort(tb testing.TB) effort {
	tb.Helper()
	text := os.Getenv("OTTLA_EFFORT")
	e, err := parseEffort(text)
	if err != nil {
		tb.Fatalf("OTTLA_EFFORT=%q: %v", text, err)
	}
	return e
}

var errEffort = errors.New("want full, a number from 1 to 2147483647, seed=17 or seed=100-199")

func parseEffort(text string) (effort, error) {
	if text == "" || text == "full" {
		return effort{full: text == "full"}, nil
	}
	if seeds, ok := strings.CutPrefix(text, "seed="); ok {
		return parseSeeds(seeds)
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 {
		return effort{}, errEffort
	}
	return effort{amount: int(n)}, nil
}

// parseSeeds reads "17" or "100-199".
func parseSeeds(text string) (effort, error) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, errFirst := strconv.ParseUint(from, 10, 64)
	last, errLast := strconv.ParseUint(to, 10, 64)
	switch {
	case errFirst != nil || errLast != nil:
		return effort{}, errEffort
	case last < first:
		return effort{}, fmt.Errorf("the last seed, %d, is below the first", last)
	case last-first >= maxSeeds:
		return effort{}, fmt.Errorf("too many seeds for one run; the limit is %d", maxSeeds)
	}
	return effort{seeds: int(last-first) + 1, firstSeed: first}, nil
}
