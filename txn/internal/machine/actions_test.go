package machine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Retriable codes are retried for every request, and never reach the application. Failed batches are exempt, because
// the producer has retried them already.
func TestRetriableCodesNeverSurface(t *testing.T) {
	for a := range apiCount {
		for c := errcode.Code(-1); c < 200; c++ {
			if !c.Known() || c == errcode.None || !c.Retriable() || a == produce {
				continue
			}
			v := classify(a, c)
			require.Contains(t, []action{retry, retrySoon, moved}, v, "%s %s: %d", apiNames[a], c.Name(), v)
		}
	}
}

// Fencing codes end the session if a coordinator sends them. A partition leader's do not, because it may lag.
func TestFencingCodes(t *testing.T) {
	for _, a := range []api{initProducerID, addPartitions, addOffsets, commitOffsets, endTxn} {
		for _, c := range []errcode.Code{errcode.ProducerFenced, errcode.InvalidProducerEpoch} {
			require.Equal(t, fenced, classify(a, c), "%s %s", apiNames[a], c.Name())
		}
	}
	require.Equal(t, bump, classify(produce, errcode.InvalidProducerEpoch))
}

func TestTransitionsAreListedOnce(t *testing.T) {
	for from, list := range transitions {
		seen := map[State]bool{}
		for _, to := range list {
			require.False(t, seen[to] || State(from) == to, "%s -> %s", State(from), to)
			seen[to] = true
		}
	}
	require.False(t, Allowed(Over, Ready))
	require.False(t, Allowed(Closed, Over))
	require.False(t, Allowed(Ready, Committing))
}

// Every hint is for a code that some request can bring to the user.
func TestHintsAreForCodesThatSurface(t *testing.T) {
	for c := range hints {
		surfaces := false
		for a := range apiCount {
			surfaces = surfaces || classify(a, c) > moved
		}
		require.True(t, surfaces, c.Name())
	}
}

func TestBackoffsOfTheTwoKinds(t *testing.T) {
	m := New(Config{RetryBackoff: 100 * time.Millisecond, RetryBackoffMax: time.Second})
	now := time.Unix(0, 0)
	var s slot
	m.backOff(now, &s, retrySoon)
	require.Less(t, s.retryAt.Sub(now), 7*time.Millisecond, "the transaction before is just ending")
	for range 20 {
		m.backOff(now, &s, retrySoon)
	}
	require.LessOrEqual(t, s.retryAt.Sub(now), 120*time.Millisecond)
	s.reset()
	m.backOff(now, &s, retry)
	require.Greater(t, s.retryAt.Sub(now), 79*time.Millisecond)
}
