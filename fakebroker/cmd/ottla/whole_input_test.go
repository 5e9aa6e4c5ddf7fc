package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestReassignJudgesAFileAsAWhole(t *testing.T) {
	k := startBroker(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 3))
	reassign := func(replicas ...string) []string {
		var rows []string
		for p, list := range replicas {
			rows = append(rows, fmt.Sprintf(`{"topic":"orders","partition":%d,"replicas":[%s]}`, p, list))
		}
		return []string{"topics", "reassign", "--from-file", fileWith(t, `{"partitions":[`+strings.Join(rows, ",")+`]}`)}
	}
	before := succeeds(t, "topics", "reassign", "orders", "--export")
	require.Contains(t, fails(t, cli.ExitFailed, append(reassign("1,2", "9"), "-y")...), "Nothing was moved")
	require.Equal(t, before, succeeds(t, "topics", "reassign", "orders", "--export"))
	plan := succeeds(t, append(reassign("1,2", "2,3", "1,2"), "--spread")...)
	require.Regexp(t, ` 1,2\n.* 3,2\n.* 2,1\n`, plan)

	require.NoError(t, k.Stop(t.Context(), 3))
	t.Setenv("OTTLA_BOOTSTRAP", k.Addrs()[0])
	succeeds(t, reassign("1,3")...)
}

func TestProduceChecksAFileAgainstTheSizeOfASegment(t *testing.T) {
	k := startBroker(t)
	succeeds(t, "topics", "create", "small", "-p", "1", "-c", "segment.bytes=1048576", "-c", "max.message.bytes=3000000")
	file := fileWith(t, "a\n"+strings.Repeat("x", 1<<20)+"\n")
	errs := fails(t, cli.ExitFailed, "produce", "small", file, "-X", "max.request.size=3000000")
	require.Contains(t, errs, "segment.bytes")
	require.Empty(t, k.stored(t, "small", 0))
}

func TestNamesThatMeanSomethingElse(t *testing.T) {
	contents := startFilledCluster(t)
	before := contents()
	for _, subject := range []string{".", ".."} {
		require.Contains(t, fails(t, cli.ExitFailed, "registry", "compatibility", subject, "none"), "another path")
	}
	require.Contains(t, fails(t, cli.ExitUsage, "acls", "set", "User:", "read", "topic:orders"), "has no name")
	succeeds(t, "registry", "register", "orders-value.avsc", "--subject", "")
	require.Equal(t, before, contents())
	succeeds(t, "topics", "alter", "orders", "--delete-config", "", "-c", "retention.ms=7d")
	code, _, errs := typed(t, "orders,0,0\n", "groups", "reset-offsets", "billing", "--from-file", "-", "-y")
	require.Zero(t, code, errs)
	require.Contains(t, succeeds(t, "groups", "offsets", "billing"), "orders,0,0")
}
