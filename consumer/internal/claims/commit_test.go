package claims

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// countingTracker counts how often a commit looks at its claim.
type countingTracker struct {
	finalTracker
	visits *int
}

func (t countingTracker) Frontier() position {
	*t.visits++
	return nowhere
}

// A sink commits after each batch. If that visited all claims, its CPU time would grow with the square of their number.
func TestTheCommitOfABatchVisitsOnlyItsPartition(t *testing.T) {
	const partitions = 100
	g, visits := &Group{claims: map[TopicPartition]*Claim{}}, 0
	for p := range int32(partitions) {
		cl := newClaim(g, TopicPartition{Topic: "in", Partition: p}, t.Context())
		cl.tracker = countingTracker{visits: &visits}
		g.claims[cl.TopicPartition] = cl
	}

	for tp := range g.claims {
		errorOf := g.CommitDone(t.Context(), []TopicPartition{tp})
		require.NoError(t, errorOf(tp))
	}
	require.Equal(t, partitions, visits)
}
