package interop

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
)

// TestTopicsAreEnsured runs EnsureTopics against Apache Kafka and against this broker. The rows are the same, and the second
// run changes nothing.
func TestTopicsAreEnsured(t *testing.T) {
	t.Parallel()
	onBothBrokers(t, func(t *testing.T, addr string) {
		cl := newClient(t, addr)
		a := admin.New(cl)
		createTopic(t, cl, admin.NewTopic{Name: "ensure-old", Partitions: 2, Replicas: 1, Configs: map[string]string{"segment.bytes": "2000000"}})
		t.Cleanup(func() { a.DeleteTopics(t.Context(), "ensure-new") })
		topics := []admin.NewTopic{
			{Name: "ensure-new", Partitions: 3, Replicas: 1, Configs: map[string]string{"cleanup.policy": "compact, delete", "min.cleanable.dirty.ratio": "0.50",
				"unclean.leader.election.enable": "TRUE", "retention.ms": " 1000"}},
			{Name: "ensure-old", Partitions: 4, Replicas: 3, Configs: map[string]string{"retention.ms": "1000"}},
		}
		const created = "created with partitions=3, replicas=1, cleanup.policy=compact, delete, min.cleanable.dirty.ratio=0.50, retention.ms= 1000, unclean.leader.election.enable=TRUE"
		const changes = "partitions from 2 to 4, retention.ms from 604800000 to 1000"
		const left = "; left alone: replicas=1 (requested 3), segment.bytes=2000000 (not requested)"
		ensure := func(opts ...admin.EnsureOption) string {
			rows, err := a.EnsureTopics(t.Context(), topics, opts...)
			require.NoError(t, err)
			return strings.Trim(fmt.Sprint(rows), "[]")
		}
		require.Equal(t, "ensure-new: would be "+created+" ensure-old: would change "+changes+left, ensure(admin.DryRun()))
		require.Equal(t, "ensure-new: "+created+" ensure-old: changed "+changes+left, ensure())
		awaitLeaders(t, a, "ensure-new", 3)
		awaitLeaders(t, a, "ensure-old", 4)
		require.Equal(t, "ensure-new: nothing to change ensure-old: nothing to change"+left, ensure())

		topics[0].Configs["retention.bits"] = "1"
		_, err := a.EnsureTopics(t.Context(), topics, admin.DryRun())
		require.ErrorContains(t, err, "INVALID_CONFIG")
	})
}
