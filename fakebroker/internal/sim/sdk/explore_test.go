//go:build explore

package sdk

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/profile"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const (
	sample     = 100  // so many seeds reach every action
	wholeRange = 5000 // seeds of the shortest range, which is that with load
)

var (
	with = flag.String("with", "",
		"run only programs with these words, and without those after a minus, as in Pipe,-swap")
	keepGoing = flag.Bool("keep-going", false, "go on after a failure, and group the findings")
	shrinks   = flag.Int("shrinks", 3, "shrink at most so many programs for each kind of finding")
	requests  = flag.Bool("requests", false, "the trace also has each request and each record")
)

func TestExplore(t *testing.T) {
	list, isSlice := chosenSeeds(t, effortOf(t))
	if os.Getenv("OTTLA_SEED") == "" {
		// One goroutine runs at a time anyway. These settings save CPU, and make a seed more likely to repeat.
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
		if os.Getenv("GOGC") == "" {
			defer debug.SetGCPercent(debug.SetGCPercent(800))
		}
		t.Setenv("GODEBUG", os.Getenv("GODEBUG")+",tracebacklabels=1")
	}
	reached, report := map[string]int{}, report{}
	for _, seed := range list {
		if len(report) > 0 && !*keepGoing {
			break
		}
		p := draw(seed)
		p.listed = listedFor(known.Of(known.SDK), seed)
		if !wanted(p) {
			continue
		}
		r := runSeed(t, seed, p)
		for what, times := range r.reached {
			reached[what] += times
		}
		printKnown(p, r)
		if r.finding != nil {
			report.add(t, seed, p, r)
		} else if len(list) == 1 {
			t.Logf("%v\n%s", p, strings.Join(r.trace, "\n"))
		}
	}
	if len(report) > 0 {
		t.Error(report)
	}
	if len(list) >= sample && !isSlice && *with == "" && (*keepGoing || len(report) == 0) {
		t.Log(reached)
		requireReached(t, reached, list)
	}
}

// effort is what OTTLA_EFFORT asks for.
type effort struct {
	full   bool
	amount int      // a count of seeds
	seeds  []uint64 // those of the count, or those that it names
}

func effortOf(t *testing.T) effort {
	return effort{wiretest.Effort(t, false, true), wiretest.Amount(t, 0), wiretest.Seeds(t, 0)}
}

func (e effort) namesSeeds() bool { return e.amount == 0 && len(e.seeds) > 0 }

// variable returns the start of a command line with this effort.
func (e effort) variable() string {
	switch {
	case e.full:
		return "OTTLA_EFFORT=full "
	case e.namesSeeds():
		return fmt.Sprintf("OTTLA_EFFORT=seed=%d-%d ", e.seeds[0], e.seeds[len(e.seeds)-1])
	}
	return "" // under ottla test, a count has no effect
}

// chosenSeeds follows OTTLA_SEED or OTTLA_EFFORT. `ottla test` sets the first, and then the seed decides the order of
// goroutines too. It decides only that order if OTTLA_EFFORT is "full" or names seeds.
//
// A slice is a part of a range. It may miss a rare action by chance, so it need not reach anything.
func chosenSeeds(t *testing.T, e effort) (list []uint64, isSlice bool) {
	if e.namesSeeds() {
		return e.seeds, len(e.seeds) < wholeRange
	}
	if text := os.Getenv("OTTLA_SEED"); text != "" && !e.full {
		seed, err := strconv.ParseUint(text, 10, 64)
		require.NoError(t, err, "OTTLA_SEED")
		return []uint64{seed}, false
	}
	if len(e.seeds) > 0 {
		return e.seeds, false
	}
	return sampleSeeds(), false
}

func sampleSeeds() []uint64 {
	above := func(base, count uint64) (list []uint64) {
		for i := range count {
			list = append(list, base+1+i)
		}
		return list
	}
	return slices.Concat(above(0, sample), above(loadSeeds, loadSample), above(serviceSeeds, serviceSample))
}

func wanted(p program) bool {
	if *with == "" {
		return true
	}
	text := p.String()
	for word := range strings.SplitSeq(*with, ",") {
		if word, without := strings.CutPrefix(word, "-"); strings.Contains(text, word) == without {
			return false
		}
	}
	return true
}

// runSeed labels the goroutines, so that the traceback of a panic names the seed. It also ends a run that stops the
// virtual clock.
func runSeed(t *testing.T, seed uint64, p program) (r result) {
	const limit = 5 * time.Minute // real time: the largest programs need over a minute on a busy machine
	watchdog := time.AfterFunc(limit, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("seed %d does not end:\n%v", seed, p))
	})
	defer watchdog.Stop()
	pprof.Do(t.Context(), pprof.Labels("seed", strconv.FormatUint(seed, 10)), func(context.Context) { r = run(t, p) })
	return r
}

// requireReached checks that each action had its effect. A long run also has to give each check something to look at.
func requireReached(t *testing.T, reached map[string]int, list []uint64) {
	var plain, retries, load, service int
	for _, seed := range list {
		switch {
		case seed > serviceSeeds:
			service++
		case seed > loadSeeds:
			load++
		case seed > retrySeeds:
			retries++
		default:
			plain++
		}
	}
	all := slices.Concat(expected(plain+retries, retries), expectedOfLoad(load), expectedOfServices(service))
	for _, what := range all {
		found := slices.ContainsFunc(slices.Collect(maps.Keys(reached)), func(s string) bool {
			return s == what || strings.HasPrefix(s, what+" ")
		})
		require.True(t, found, "no seed has reached: %s", what)
	}
}

// expected lists what so many seeds without load must reach, of which some are above retrySeeds.
func expected(seeds, retries int) (all []string) {
	if seeds < sample {
		return nil
	}
	if retries >= 2000 {
		all = append(all, "read RunBatches", "check: an outage is probed", "check: a retry has waited")
	}
	for _, a := range actions {
		if a.hows == nil || seeds < 2000 && a.name != "read" {
			all = append(all, a.name)
			continue
		}
		for _, how := range a.hows {
			all = append(all, a.name+" "+how)
		}
	}
	if seeds >= 2000 {
		for _, name := range profile.Names() {
			all = append(all, "profile "+name)
		}
		all = append(all, "check: the member left", "check: a skip has a warning", "check: a hold has a warning",
			"check: the lag is up to date", "check: Health knows of a missing topic", "check: exactly once",
			"check: a table is right", "check: CaughtUp is right")
	}
	return all
}

// expectedOfLoad lists what so many seeds above loadSeeds must reach.
func expectedOfLoad(seeds int) (all []string) {
	if seeds < loadSample {
		return nil
	}
	all = []string{reachedSplit, reachedSequence, reachedStreak}
	for _, a := range loadActions {
		all = append(all, a.name)
	}
	if seeds >= 500 {
		for _, reason := range []string{"it is invalid: key", "it is invalid: time", "it is invalid: size",
			"the link was too slow", "the cluster was away", "its transaction has an invalid record"} {
			all = append(all, "reason: "+reason)
		}
	}
	return all
}

// expectedOfServices lists what so many seeds above serviceSeeds must reach.
func expectedOfServices(seeds int) (all []string) {
	if seeds < serviceSample {
		return nil
	}
	all = []string{"read RunBatches", "read Pool", "read PollDeliveries", "commit by", "check: an outage is probed",
		"check: a retry has waited", "check: a retry is in time", "check: a record is decoded",
		"check: a dead letter has a reason", "check: no false alarm", "check: a table equals a new one"}
	if seeds < 1000 {
		return all
	}
	for _, a := range serviceActions {
		all = append(all, a.name)
	}
	return append(all, "unready", "Serve returns with a record in hand", "check: an overtaken commit has a warning",
		"check: each member has a partition", "check: a paused partition has no call",
		"check: finished records are freed", "check: Health knows of a hung handler", "check: missing work is reported")
}
