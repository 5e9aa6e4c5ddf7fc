package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestPartitionsMoveAndGetLeaders(t *testing.T) {
	k := startBroker(t, fakebroker.Brokers(3))
	_, err := k.adm.CreateTopics(t.Context(), admin.NewTopic{Name: "orders", Assignment: map[int32][]int32{0: {1}, 1: {1}}})
	require.NoError(t, err)
	require.NoError(t, k.AwaitTopic(t.Context(), "orders"))
	rows := func(line string) string { return succeeds(t, strings.Fields("topics "+line+" -o jsonl")...) }
	require.Contains(t, rows("reassign orders:0 --to 2,1 --execute --wait"), `"partition":0,"from":[1],"to":[2,1]`)
	soon(t, `orders +0 +1 +2,1\n$`, "topics", "elect-leaders")
	require.Empty(t, rows("elect-leaders --unclean --execute"))
	require.Contains(t, rows("elect-leaders orders --execute"), `"partition":0,"old_leader":1`)
	require.EqualValues(t, 2, k.Leader("orders", 0))

	require.NoError(t, k.Stop(t.Context(), 3)) // so that a move stays under way
	t.Setenv("OTTLA_BOOTSTRAP", k.Addrs()[0])
	require.Contains(t, rows("reassign orders:1 --to 3"), `"to":[3]`)
	require.Empty(t, rows("reassign"), "without --execute")
	rows("reassign orders:1 --to 3 --execute")
	require.Contains(t, rows("reassign"), `"partition":1,"replicas":[3,1],"adding":[3],"removing":[1]`)
	rows("reassign orders --cancel --execute")
	require.Empty(t, rows("reassign"))

	for line, say := range map[string]string{
		"topics reassign order --to 1":            "did you mean",
		"topics reassign orders:2 --to 1":         "has no partition 2",
		"topics reassign orders --to 9 --execute": "no such broker is registered",
		"quorum add-voter 1 localhost:1":          "is a voter already",
		"quorum add-voter 9 localhost:1":          "start the controller first",
		"quorum remove-voter 9":                   "not among the voters [1 2 3]",
		"quorum remove-voter 3":                   "are static",
		"features set craft.version=1":            "there is no feature craft.version",
		"features set kraft.version=2":            "only supports versions 0-1",
	} {
		require.Contains(t, fails(t, cli.ExitFailed, strings.Fields(line)...), say, line)
	}
	for _, line := range []string{"topics reassign orders", "topics reassign --to 1", "quorum add-voter 4 localhost", "features set kraft.version"} {
		require.Contains(t, fails(t, cli.ExitUsage, strings.Fields(line)...), "such as", line)
	}
}

func TestFeaturesAreSetOnlyWithExecute(t *testing.T) {
	startBroker(t)
	succeeds(t, "features", "set", "transaction.version=1")
	require.Regexp(t, `transaction.version +2 +0 +2`, succeeds(t, "features", "list"))
	succeeds(t, "features", "set", "transaction.version=1", "--execute")
	require.Regexp(t, `transaction.version +1 +0 +2`, succeeds(t, "features", "list"))
}
