package admin_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
)

func TestLagOfGroupsWhoseOffsetsTogetherExceedAResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 50
		k := fakebroker.Start(t, fakebroker.Topic("in", partitions))
		cl, err := client.New(client.Cluster(k), func(c *client.Config) { c.MaxResponseBytes = 16 << 10 })
		require.NoError(t, err)
		defer cl.Close()
		a := admin.New(cl)
		offsets := map[admin.TopicPartition]admin.NewOffset{}
		for i := range int32(partitions) {
			offsets[admin.TopicPartition{Topic: "in", Partition: i}] = admin.NewOffset{}
		}
		var groups []string
		for i := range 30 {
			groups = append(groups, fmt.Sprint("group-", i))
			_, err := a.AlterGroupOffsets(t.Context(), groups[i], offsets)
			require.NoError(t, err)
		}
		rows, err := a.Lag(t.Context(), groups...)
		require.NoError(t, err)
		require.Len(t, rows, len(groups))
	})
}
