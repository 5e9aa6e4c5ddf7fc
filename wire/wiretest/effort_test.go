package wiretest_test

import (
	"flag"
	"fmt"
	"math"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestEffortFollowsItsVariable(t *testing.T) {
	for value, want := range map[string]struct {
		effort string
		amount int
		seeds  []uint64
	}{
		"":                          {"quick", 7, []uint64{0, 1}},
		"full":                      {"full", 7, []uint64{0, 1}},
		"3":                         {"quick", 3, []uint64{0, 1, 2}},
		"seed=0":                    {"quick", 7, []uint64{0}},
		"seed=17-19":                {"quick", 7, []uint64{17, 18, 19}},
		"seed=18446744073709551615": {"quick", 7, []uint64{math.MaxUint64}},
	} {
		t.Setenv("OTTLA_EFFORT", value)
		require.Equal(t, want.effort, wiretest.Effort(t, "quick", "full"), value)
		require.Equal(t, want.amount, wiretest.Amount(t, 7), value)
		require.Equal(t, want.seeds, wiretest.Seeds(t, 2), value)
	}
}

func TestQuickCasesAreTheNamedOnesUnlessTheEffortIsFull(t *testing.T) {
	all := map[string]int{"small": 1, "large": 2}
	t.Setenv("OTTLA_EFFORT", "")
	require.Equal(t, map[string]int{"small": 1}, wiretest.QuickCases(t, all, "small"))

	t.Setenv("OTTLA_EFFORT", "full")
	require.Equal(t, all, wiretest.QuickCases(t, all, "small"))
	require.Equal(t, `the table has no case "tiny"`, fatalOf(func(tb testing.TB) { wiretest.QuickCases(tb, all, "tiny") }))
}

func TestALongTestRunsOnlyIfItIsAskedFor(t *testing.T) {
	run := flag.Lookup("test.run").Value
	defer run.Set(run.String())
	skips := func(pattern, effort string) bool {
		t.Setenv("OTTLA_EFFORT", effort)
		require.NoError(t, run.Set(pattern))
		s := &skipping{TB: t}
		wiretest.LongTest(s)
		return s.skipped
	}

	require.True(t, skips("", ""))
	require.False(t, skips(".", ""))
	for _, effort := range []string{"full", "3", "seed=0"} {
		require.False(t, skips("", effort), effort)
	}
}

type skipping struct {
	testing.TB
	skipped bool
}

func (s *skipping) Skip(...any) { s.skipped = true }

func TestABadEffortFailsTheTest(t *testing.T) {
	const want = "want full, a number from 1 to 2147483647, seed=17 or seed=100-199"
	for value, problem := range map[string]string{
		"FULL": want, "0": want, "-5": want, "1e6": want, "3000000000": want, "full,5": want, "seeds=5": want,
		"seed=": want, "seed=-1": want, "seed=1-": want, "seed=1-2-3": want,
		"seed=9-3":                    "the last seed, 3, is below the first",
		"seed=0-18446744073709551615": "too many seeds for one run; the limit is 10000000",
	} {
		t.Setenv("OTTLA_EFFORT", value)
		message := fmt.Sprintf("OTTLA_EFFORT=%q: %s", value, problem)
		require.Equal(t, message, fatalOf(func(tb testing.TB) { wiretest.Effort(tb, 1, 2) }))
		require.Equal(t, message, fatalOf(func(tb testing.TB) { wiretest.Amount(tb, 1) }))
		require.Equal(t, message, fatalOf(func(tb testing.TB) { wiretest.Seeds(tb, 1) }))
	}
	t.Setenv("OTTLA_EFFORT", "2000000000")
	require.Contains(t, fatalOf(func(tb testing.TB) { wiretest.Seeds(tb, 1) }), "2000000000 seeds are too many")
}

// fatalOf returns the message with which a function ends its test.
func fatalOf(test func(testing.TB)) string {
	f := &failing{}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		test(f)
	}()
	<-ended
	return f.said
}

func (f *failing) Fatalf(format string, args ...any) {
	f.Errorf(format, args...)
	runtime.Goexit()
}
