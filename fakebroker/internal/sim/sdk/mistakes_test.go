//go:build explore

package sdk

import (
	"go/parser"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMistakesAreFound plants one bug for each kind of check. The same program must pass without it.
func TestMistakesAreFound(t *testing.T) {
	p := program{Setup: setup{Committed: true, DeadLetter: true}, Steps: []step{
		{Do: "write", N: 5},
		{Do: "write", How: "aborted"},
		{Do: "read"},
		{Do: "send"},
		{After: sec, Do: "pause", For: 5 * sec},
		{After: 2 * sec, Do: "write", N: 5},
		{Do: "trim"},
	}}
	require.Nil(t, run(t, p).finding)
	for mistake, check := range map[string]string{
		"a record is dropped":      "safety: skipped",
		"aborted records are read": "safety: an aborted record was read",
		"a record is sent twice":   "safety: a record is written twice",
		"a pause stays":            "progress: stalled",
		"warnings are lost":        "silence: records are skipped",
		"the end is stale":         "truth: the state of a partition",
		"fetches do not wait":      "bounds: requests of an idle client",
		"a goroutine stays":        "bounds: goroutines outlive Close",
	} {
		planted := p
		if planted.mistake = mistake; mistake == "a record is dropped" {
			planted.Steps = p.Steps[:3] // trim would delete the record
		}
		found := run(t, planted).finding
		require.NotNil(t, found, mistake)
		require.Equal(t, check, found.check, mistake)
	}
}

func TestAFailureShrinksToAShortProgram(t *testing.T) {
	p := program{mistake: "a pause stays", Setup: setup{Partitions: 3, Small: true, Secure: true}, Steps: []step{
		{Do: "write", All: true, N: 12},
		{After: sec, Do: "send", How: "Submit", N: 4},
		{Do: "read", How: "Poll", For: 20 * ms},
		{After: sec, Do: "cut", For: 2 * sec},
		{After: sec, Do: "pause", All: true, For: 7 * sec},
		{After: sec, Do: "seek", How: "end"},
	}}
	short := shrink(p, func(q program) bool {
		found := run(t, q).finding
		return found != nil && found.check == "progress: stalled"
	})
	require.Zero(t, short.Setup)
	require.Regexp(t, `step\{\s+\{Do: "read"\},\s+\{After: [^,]+, Do: "pause"\},\s+\}\}$`, short.String())
	require.True(t, p.contains(short))
	_, err := parser.ParseExpr(short.String())
	require.NoError(t, err)
}

// TestFailuresWithoutAReasonAreFound plants bugs in programs whose records also fail for good reasons.
func TestFailuresWithoutAReasonAreFound(t *testing.T) {
	thin := step{Do: "link", Rate: 32_000, For: 30 * sec}
	outage := []step{
		{Do: "stream", N: 100, For: 20 * sec, Invalid: "key"},
		{After: sec, Do: "cut", For: 17 * sec},
	}
	for _, c := range []struct {
		mistake, check string
		steps          []step
	}{
		{"records get less time", "progress: a record expires early", outage},
		{"a producer does not retry", "progress: a send fails without a reason", outage},
		{"a key is dropped", "safety: a valid record is refused", []step{{Do: "stream", N: 100, Invalid: "key"}}},
		{"a value is cut", "safety: a record is changed", []step{{Do: "stream", N: 10}}},
		{"most of the link is wasted", "progress: a record expires on a link that could take it",
			[]step{thin, {Do: "stream", N: 500}}},
		{"most of the link is wasted", "progress: a record expires on a link that carries too few",
			[]step{thin, {Do: "stream", N: 5000}}},
	} {
		p := program{Setup: setup{Compacted: true}, Steps: c.steps}
		require.Nil(t, run(t, p).finding, c.check)
		p.mistake = c.mistake
		found := run(t, p).finding
		require.NotNil(t, found, c.check)
		require.Equal(t, c.check, found.check)
	}
}

// TestMistakesOfServicesAreFound plants bugs for the checks of handlers, dead letters and deliveries.
func TestMistakesOfServicesAreFound(t *testing.T) {
	single, batches := step{Do: "read", How: "Run"}, step{Do: "read", How: "RunBatches"}
	poison := step{Do: "write", N: 3, Poison: true}
	for _, c := range []struct {
		mistake, check string
		steps          []step
	}{
		{"a batch is reversed in secret", "safety: a dead letter has no reason of its own", []step{poison, batches}},
		{"an interceptor runs twice", "safety: a handler gets a changed record", []step{single}},
		{"a pause has no effect", "safety: a paused partition has a call",
			[]step{single, {After: sec, Do: "pause", For: 2 * sec}, {After: sec, Do: "write"}}},
		{"Redrive sends nothing", "safety: a letter that was sent back is lost",
			[]step{single, poison, {After: sec, Do: "redrive"}}},
		{"finished records are kept", "bounds: waiting records hold memory",
			[]step{single, {Do: "hang", OneKey: true, For: 17 * sec}, {Do: "trickle", N: 12, Size: 4000}}},
		{"records are given up without a limit", "safety: dead letters past the breaker",
			[]step{single, {Do: "break", For: 3 * sec}, {Do: "write", N: 40}}},
		{"a failure is accepted", "safety: skipped", []step{{Do: "read", How: "Pool"}, {Do: "fail"}, {Do: "write"}}},
	} {
		p := program{Steps: c.steps, Setup: setup{Group: "classic", Partitions: 2, Budget: 16, DeadLetter: true,
			Batch: 3, Named: true}}
		require.Nil(t, run(t, p).finding, c.mistake)
		p.mistake = c.mistake
		found := run(t, p).finding
		require.NotNil(t, found, c.mistake)
		require.Equal(t, c.check, found.check, c.mistake)
	}
}
