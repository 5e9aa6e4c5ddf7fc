//go:build explore

package sdk

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
)

const (
	worseThanKnown = "worse than a known failure:"

	// mostOrders is how many orders of goroutines are tried. The rarest known failure shows in a third of plain runs.
	mostOrders = 30
)

// TestKnownFailures runs the seed of each known failure until the failure shows. Use "ottla test --seed 1". That seed
// also chooses how often goroutines yield, and with some other seeds a failure shows in no order.
func TestKnownFailures(t *testing.T) {
	if os.Getenv("OTTLA_SEED") == "" {
		t.Skip("these seeds depend on the order of goroutines: run them with ottla test")
	}
	list := known.Of(known.SDK)
	for _, f := range list {
		t.Run(strconv.FormatUint(f.Seed, 10), func(t *testing.T) {
			p := draw(f.Seed)
			p.listed = listedFor(list, f.Seed)
			var r result
			for shown := false; !shown && p.order < mostOrders; p.order++ {
				r = runSeed(t, f.Seed, p)
				if r.finding != nil {
					t.Fatal(&group{shrunk: p, result: r})
				}
				_, shown = r.known[f.Kind]
			}
			fmt.Println(describeKnown(f, r, p.order))
		})
	}
}

// listedFor returns the failures of a list that have this seed.
func listedFor(list []known.Failure, seed uint64) []known.Failure {
	return slices.DeleteFunc(slices.Clone(list), func(f known.Failure) bool { return f.Seed != seed })
}

// failUnlessKnownLocked is failLocked for a finding that has a measure. A known failure within its bound is only noted.
// The run then continues, so that the other checks can still fail.
func (w *world) failUnlessKnownLocked(f finding, measure string, value float64) {
	i := slices.IndexFunc(w.program.listed, func(k known.Failure) bool {
		hasEvidence := func(line string) bool { return strings.Contains(line, k.Evidence) }
		return k.Kind == f.kind() && k.Measure == measure && slices.ContainsFunc(w.result.trace, hasEvidence)
	})
	switch {
	case i < 0:
		w.failLocked(f.check, f.cause, "%s", f.detail)
	case value > w.program.listed[i].AtMost:
		w.failLocked(worseThanKnown, f.kind(), "%.4g %s, and the bound is %g; %s",
			value, measure, w.program.listed[i].AtMost, f.detail)
	default:
		w.logLocked("KNOWN %s: %.4g %s", f.kind(), value, measure)
		w.result.known[f.kind()] = max(w.result.known[f.kind()], value)
	}
}

// printKnown prints what a run has shown of its known failures. It avoids t.Log, which needs -v if the test passes.
func printKnown(p program, r result) {
	for _, f := range p.listed {
		// A new finding may end the run before the known failure can show.
		if _, shown := r.known[f.Kind]; shown || r.finding == nil {
			fmt.Println(describeKnown(f, r, 1))
		}
	}
}

// describeKnown says whether a known failure has shown in r, which is the last of so many runs.
func describeKnown(f known.Failure, r result, runs int) string {
	value, shown := r.known[f.Kind]
	switch {
	case shown:
		return fmt.Sprintf("known failure, seed %d: %.4g %s (at most %g)\n    %s",
			f.Seed, value, f.Measure, f.AtMost, f.Symptom)
	case runs < mostOrders:
		return fmt.Sprintf("known failure, seed %d: did not show in this order of goroutines. "+
			"TestKnownFailures says whether it is gone.", f.Seed)
	}
	return fmt.Sprintf("known failure, seed %d: did not show in %d orders of goroutines. "+
		"If it is mended, move the seed from package known to fixed_test.go.", f.Seed, runs)
}

func TestOnlyAListedFailureWithinItsBoundPasses(t *testing.T) {
	const seed, stall = 7, "progress: stalled without an error"
	stalls := program{mistake: "a pause stays", Steps: []step{
		{Do: "read"},
		{After: sec, Do: "pause", For: 2 * sec},
		{After: sec, Do: "write", N: 5},
	}}
	listed := known.Failure{Seed: seed, Kind: stall, Evidence: `Do: "pause"`,
		Measure: known.UnhandledRecords, AtMost: 5}
	runWith := func(p program, f known.Failure) result {
		p.listed = listedFor([]known.Failure{f}, seed)
		return run(t, p)
	}

	r := runWith(stalls, listed)
	require.Nil(t, r.finding)
	require.Contains(t, describeKnown(listed, r, 1), "5 "+known.UnhandledRecords)

	for name, c := range map[string]struct {
		change func(*known.Failure)
		want   string
	}{
		"worse":          {func(f *known.Failure) { f.AtMost = 4 }, worseThanKnown + " " + stall},
		"other seed":     {func(f *known.Failure) { f.Seed++ }, stall},
		"other kind":     {func(f *known.Failure) { f.Kind = "safety: skipped without an error" }, stall},
		"other evidence": {func(f *known.Failure) { f.Evidence = "waits for memory" }, stall},
		"other measure":  {func(f *known.Failure) { f.Measure = known.UnreportedSeconds }, stall},
	} {
		f := listed
		c.change(&f)
		r := runWith(stalls, f)
		require.NotNil(t, r.finding, name)
		require.Equal(t, c.want, r.kind(), name)
	}

	mended := stalls
	mended.mistake = ""
	r = runWith(mended, listed)
	require.Nil(t, r.finding)
	require.Contains(t, describeKnown(listed, r, mostOrders), "did not show in 30 orders")
}

func TestAKnownFailureHidesNoLaterFinding(t *testing.T) {
	const expires, early = "progress: a record expires on a link that could take it", "progress: a record expires early"
	listed := known.Failure{Kind: expires, Measure: known.UnexplainedRecords, AtMost: 1}
	w := &world{program: program{listed: []known.Failure{listed}}}
	w.ctx, w.cancel = context.WithCancel(t.Context())
	w.result.known = map[string]float64{}
	w.log("the run begins")

	w.locked(func() {
		w.failUnlessKnownLocked(finding{check: expires}, known.UnexplainedRecords, 1)
		w.failUnlessKnownLocked(finding{check: early}, known.UnexplainedRecords, 1)
	})
	require.Equal(t, map[string]float64{expires: 1}, w.result.known)
	require.NotNil(t, w.result.finding)
	require.Equal(t, early, w.result.kind())
}

func TestASliceNeedNotReachEverything(t *testing.T) {
	for _, order := range []string{"", "1"} {
		t.Setenv("OTTLA_SEED", order)
		for _, c := range []struct {
			effort  effort
			seeds   int
			isSlice bool
		}{
			{effort{seeds: make([]uint64, 2000)}, 2000, true},
			{effort{seeds: make([]uint64, 5000)}, 5000, false},
			{effort{full: true}, len(sampleSeeds()), false},
		} {
			list, isSlice := chosenSeeds(t, c.effort)
			require.Len(t, list, c.seeds)
			require.Equal(t, c.isSlice, isSlice, "%d seeds", c.seeds)
		}
	}
}
