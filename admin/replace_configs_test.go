package admin_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

func TestTopicConfigsChangeWithoutIncrementalAlterConfigs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Profile("warpstream"), fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 1,
			Configs: map[string]string{"segment.bytes": "2000000", "flush.ms": "7"}}))
		a, orders := adminOf(t, k), admin.TopicConfigs("orders")
		own := func() (all []string) {
			rows, err := a.DescribeConfigs(t.Context(), orders)
			require.NoError(t, err)
			for _, e := range rows[0].Entries {
				if e.Source == admin.SourceTopic {
					all = append(all, e.String())
				}
			}
			return all
		}
		wanted := []admin.NewTopic{{Name: "orders", Configs: map[string]string{"retention.ms": "1000"}}}
		_, err := a.EnsureTopics(t.Context(), wanted, admin.DryRun())
		require.NoError(t, err)
		require.Equal(t, []string{"flush.ms=7", "segment.bytes=2000000"}, own())
		_, err = a.EnsureTopics(t.Context(), wanted)
		require.NoError(t, err)
		require.Equal(t, []string{"flush.ms=7", "retention.ms=1000", "segment.bytes=2000000"}, own())

		_, err = a.AlterConfigs(t.Context(), admin.ConfigChange{Resource: orders, Op: admin.DeleteConfig, Name: "flush.ms"},
			admin.ConfigChange{Resource: orders, Op: admin.AppendConfig, Name: "cleanup.policy", Value: "compact,delete"})
		require.NoError(t, err)
		require.Equal(t, []string{"cleanup.policy=delete,compact", "retention.ms=1000", "segment.bytes=2000000"}, own())

		rows, _ := a.AlterConfigs(t.Context(),
			admin.ConfigChange{Resource: orders, Op: admin.SubtractConfig, Name: "cleanup.policy", Value: "delete"},
			admin.ConfigChange{Resource: admin.TopicConfigs("missing"), Name: "retention.ms", Value: "1"},
			admin.ConfigChange{Resource: admin.BrokerConfigs(1), Name: "log.retention.ms", Value: "1"})
		require.NoError(t, rows[0].Err)
		require.ErrorIs(t, rows[1].Err, errcode.UnknownTopicOrPartition)
		require.ErrorIs(t, rows[2].Err, client.ErrUnsupportedVersion, "the passwords of a broker cannot be read, so they would be lost")

		_, err = a.AlterConfigs(t.Context(), admin.ConfigChange{Resource: orders, Name: "retention.ms", Value: "soon"})
		require.ErrorContains(t, err, "soon")
		require.Equal(t, []string{"cleanup.policy=compact", "retention.ms=1000", "segment.bytes=2000000"}, own())
	})
}
