package admin_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// wantedTopics are a missing topic, one that is too small, one that is too large, and one that matches.
var wantedTopics = []admin.NewTopic{
	{Name: "new", Partitions: 3, Configs: map[string]string{"cleanup.policy": "compact"}},
	{Name: "small", Partitions: 4, Replicas: 3, Configs: map[string]string{"retention.ms": "1000", "cleanup.policy": "delete"}},
	{Name: "large", Partitions: 2},
	{Name: "fine"},
}

func wantedCluster(t *testing.T) *fakebroker.Cluster {
	return fakebroker.Start(t, fakebroker.Topic("large", 5), fakebroker.Topic("fine", 1),
		fakebroker.TopicWith(fakebroker.TopicSpec{Name: "small", Partitions: 1, Configs: map[string]string{"segment.bytes": "2000000"}}))
}

// changes is the number of requests so far that change something.
func changes(k *fakebroker.Cluster) int64 {
	return k.Requests(wire.KeyCreateTopics) + k.Requests(wire.KeyCreatePartitions) + k.Requests(wire.KeyIncrementalAlterConfigs)
}

func lines(rows []admin.EnsuredTopic) (out []string) {
	for _, r := range rows {
		out = append(out, fmt.Sprint(r))
	}
	return out
}

func TestEnsuredTopicsAreCreatedGrownAndConfigured(t *testing.T) {
	k := wantedCluster(t)
	a := adminOf(t, k)
	left := "left alone: replicas=1 (requested 3), segment.bytes=2000000 (not requested)"

	rows, err := a.EnsureTopics(t.Context(), wantedTopics, admin.DryRun(), nil)
	require.NoError(t, err)
	require.Equal(t, []string{
		"new: would be created with partitions=3, replicas=1, cleanup.policy=compact",
		"small: would change partitions from 1 to 4, retention.ms from 604800000 to 1000; " + left,
		"large: nothing to change; left alone: partitions=5 (requested 2)",
		"fine: nothing to change",
	}, lines(rows))
	topics, err := a.ListTopics(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"fine", "large", "small"}, names(topics))
	require.Len(t, topics[2].Partitions, 1)

	rows, err = a.EnsureTopics(t.Context(), wantedTopics)
	require.NoError(t, err)
	require.Equal(t, []string{
		"new: created with partitions=3, replicas=1, cleanup.policy=compact",
		"small: changed partitions from 1 to 4, retention.ms from 604800000 to 1000; " + left,
		"large: nothing to change; left alone: partitions=5 (requested 2)",
		"fine: nothing to change",
	}, lines(rows))
	require.True(t, rows[0].Created)
	require.Equal(t, admin.TopicDifference{Name: "partitions", Found: "1", Asked: "4"}, rows[1].Changed[0])

	before := changes(k)
	for range 2 {
		rows, err = a.EnsureTopics(t.Context(), wantedTopics)
		require.NoError(t, err)
		for _, r := range rows {
			require.False(t, r.Created || len(r.Changed) > 0, r)
		}
	}
	require.Equal(t, before, changes(k), "nothing differs, so no request changes anything")
	require.Equal(t, "small: nothing to change; "+left, rows[1].String())
}

// Brokers may return a value in another form than it was set. It is not set again.
func TestConfigurationsThatMeanTheSameAreNotSet(t *testing.T) {
	k := fakebroker.Start(t)
	a := adminOf(t, k)
	topics := []admin.NewTopic{{Name: "t", Configs: map[string]string{"unclean.leader.election.enable": "TRUE", "cleanup.policy": "compact, delete",
		"min.cleanable.dirty.ratio": "0.50", "retention.ms": "01000", "flush.messages": "9223372036854775807"}}}
	_, err := a.EnsureTopics(t.Context(), topics)
	require.NoError(t, err)
	before := changes(k)
	rows, err := a.EnsureTopics(t.Context(), topics)
	require.NoError(t, err)
	require.Equal(t, []string{"t: nothing to change"}, lines(rows))
	require.Equal(t, before, changes(k))

	topics[0].Configs["flush.messages"] = "9223372036854775806"
	rows, err = a.EnsureTopics(t.Context(), topics)
	require.NoError(t, err)
	require.Equal(t, []string{"t: changed flush.messages from 9223372036854775807 to 9223372036854775806"}, lines(rows))
}

// An error of one topic does not stop the others. The row reports the changes made before the error.
func TestTopicsThatCannotBeEnsuredFailAlone(t *testing.T) {
	a := adminOf(t, fakebroker.Start(t, fakebroker.Topic("old", 1)))
	bad := map[string]string{"retention.bits": "1"}
	topics := []admin.NewTopic{{Name: "bad name"}, {Name: "old", Partitions: 2, Configs: bad}, {Name: "unknown", Configs: bad}, {Name: "good"},
		{Name: "twice"}, {Name: "twice", Partitions: 2}}
	for _, opts := range [][]admin.EnsureOption{{admin.DryRun()}, nil} {
		rows, err := a.EnsureTopics(t.Context(), topics, opts...)
		require.ErrorIs(t, rows[0].Err, errcode.InvalidTopicException)
		require.ErrorIs(t, rows[1].Err, errcode.InvalidConfig)
		require.Len(t, rows[1].Changed, 1)
		require.Contains(t, rows[1].String(), "partitions from 1 to 2; alter configs of topic \"old\": INVALID_CONFIG")
		require.ErrorIs(t, rows[2].Err, errcode.InvalidConfig)
		require.NoError(t, rows[3].Err)
		require.True(t, rows[3].Created)
		require.ErrorContains(t, rows[5].Err, "the topic is in the list 2 times")
		for _, r := range rows {
			if r.Err != nil {
				require.ErrorIs(t, err, r.Err)
			}
		}
	}
	topicsNow, err := a.ListTopics(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"good", "old"}, names(topicsNow))
}

// Instances of a service start together and ensure the same topics. All succeed, and each change is made once.
func TestInstancesMayEnsureTheSameTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := wantedCluster(t)
		var wg sync.WaitGroup
		var created atomic.Int32
		for range 8 {
			a := adminOf(t, k)
			wg.Go(func() {
				rows, err := a.EnsureTopics(t.Context(), wantedTopics)
				require.NoError(t, err)
				if rows[0].Created {
					created.Add(1)
				}
			})
		}
		wg.Wait()
		require.EqualValues(t, 1, created.Load())
		topics, err := adminOf(t, k).DescribeTopics(t.Context(), "new", "small")
		require.NoError(t, err)
		require.Equal(t, []int{3, 4}, []int{len(topics[0].Partitions), len(topics[1].Partitions)})
	})
}

// Another instance has created the topic or added partitions, and the describing broker does not know it yet.
func TestEnsureTopicsWaitsForBrokersThatAreBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p *wiretest.Peer
		var creates, grows int
		p = peer(t, 1, func(r *wiretest.Request) message.Response {
			switch req := r.Body.(type) {
			case *message.CreateTopicsRequest:
				if creates++; creates == 3 {
					p.SetTopic("new", 0, 1)
				}
				return &message.CreateTopicsResponse{Topics: []message.CreatableTopicResult{{Name: "new", ErrorCode: int16(errcode.TopicAlreadyExists)}}}
			case *message.CreatePartitionsRequest:
				if grows++; grows == 2 {
					p.SetTopic("new", 0, 1, 1)
				}
				return &message.CreatePartitionsResponse{Results: []message.CreatePartitionsTopicResult{{Name: "new", ErrorCode: int16(errcode.InvalidPartitions)}}}
			case *message.DescribeConfigsRequest:
				return &message.DescribeConfigsResponse{Results: []message.DescribeConfigsResult{{ResourceType: req.Resources[0].ResourceType, ResourceName: "new"}}}
			}
			return nil
		})
		p.SetVersions(wire.KeyDescribeTopicPartitions, 0, -1) // uses Metadata instead
		rows, err := adminOf(t, p).EnsureTopics(t.Context(), []admin.NewTopic{{Name: "new", Partitions: 2}})
		require.NoError(t, err)
		require.Equal(t, []string{"new: nothing to change"}, lines(rows))
		require.Equal(t, []int{3, 2}, []int{creates, grows})
	})
}
