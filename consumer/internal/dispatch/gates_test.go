package dispatch

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAGateOpensOnlyForACommitThatBeganAfterItsLastClosing(t *testing.T) {
	all, none := func(Claim) bool { return true }, func(Claim) bool { return false }
	g, p := NewGates[int](), &Partition[int]{}
	g.Add(p)
	require.Zero(t, p.StartsBefore(), "it begins closed")
	require.False(t, g.Open(g.Waiting(all), none))
	require.Zero(t, p.StartsBefore(), "the commit has failed")
	require.True(t, g.Open(g.Waiting(all), all))
	require.Equal(t, uint64(gateOpen), p.StartsBefore())
	require.Empty(t, g.Waiting(all))

	require.True(t, g.Close(p, 3))
	early := g.Waiting(all)
	require.False(t, g.Close(p, 4))
	require.True(t, g.Open(early, all))
	require.Equal(t, uint64(3), p.StartsBefore(), "that commit may lack record 3")
	require.True(t, g.Open(g.Waiting(all), all))
	require.Equal(t, uint64(gateOpen), p.StartsBefore())

	g.Close(p, 5)
	require.Empty(t, g.Waiting(none))
	require.Empty(t, g.Waiting(all), "a partition that has ended is forgotten")
}
