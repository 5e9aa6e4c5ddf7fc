package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestTheOffsetsOfOneTopicAreDeleted(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1), fakebroker.Topic("refunds", 2))
	line(t, "", "groups reset-offsets billing --topic orders --topic refunds --to-latest --execute")
	k.join(t, "billing", "one", "orders", 0)
	const all = "orders,0,0\nrefunds,0,0\nrefunds,1,0\n"

	require.Contains(t, said(t, "groups delete-offsets billing --topic refunds"), "add --yes")
	require.Contains(t, refused(t, "", "groups delete-offsets billing --topic refunds --topic refund --yes"), `no committed offset in "refund"`)
	require.Contains(t, refused(t, "", "groups delete-offsets billing --topic orders --yes"), "stop its consumers first")
	require.Equal(t, all, printed(t, "groups offsets billing"))

	require.Regexp(t, `billing +refunds +1 +0 +true\n$`, printed(t, "groups delete-offsets billing --topic refunds:1 --yes"))
	require.Equal(t, "orders,0,0\nrefunds,0,0\n", printed(t, "groups offsets billing"))
	line(t, "", "groups delete-offsets billing --topic refunds --yes")
	require.Equal(t, "orders,0,0\n", printed(t, "groups offsets billing"))
}

func TestAShareGroupLosesTheOffsetsOfOneTopic(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.withAdmin(func(a *admin.Admin) {
			_, err := a.AlterShareGroupOffsets(t.Context(), "jobs", map[admin.TopicPartition]int64{{Topic: "orders"}: 0, {Topic: "refunds"}: 0})
			require.NoError(t, err)
		})
		require.Equal(t, cli.ExitUsage, v.within(time.Minute, "", "groups delete-offsets jobs --topic refunds:0 --yes").code)
		require.Contains(t, v.must("", "groups delete-offsets jobs --topic refunds --yes").out, "true")
		require.Equal(t, "orders,0,0\n", v.must("", "groups offsets jobs").out)
	}, fakebroker.Topic("orders", 1), fakebroker.Topic("refunds", 1))
}
