package producer_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

// requireSent sends a record, and fails if that takes longer than limit.
func requireSent(t *testing.T, p *producer.Producer, r producer.Record, limit time.Duration) producer.Ack {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	ack, err := p.Send(ctx, r)
	require.NoError(t, err)
	return ack
}

// replaceTopic deletes a topic and creates it again. Other clients get no metadata in between.
func replaceTopic(t *testing.T, k *fakebroker.Cluster, spec fakebroker.TopicSpec) {
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	_, err = admin.New(cl).DeleteTopics(t.Context(), spec.Name)
	require.NoError(t, err)
	require.NoError(t, k.CreateTopic(t.Context(), spec))
}

func TestProducerFindsReplacedTopicWithLowerEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spec := fakebroker.TopicSpec{Name: "t", Partitions: 1, Replicas: 3}
		k, p := start(t, []fakebroker.Option{fakebroker.Brokers(3), fakebroker.TopicWith(spec)})
		require.NoError(t, k.MoveLeader(t.Context(), "t", 0, k.Leader("t", 0)%3+1))
		requireSent(t, p, producer.Record{Topic: "t"}, 5*time.Second)
		for old := k.Leader("t", 0); k.Leader("t", 0) == old; {
			replaceTopic(t, k, spec)
		}
		for offset := range int64(4) {
			require.Equal(t, offset, requireSent(t, p, producer.Record{Topic: "t"}, 5*time.Second).Offset)
		}
	})
}

func TestProducerLeavesPartitionsThatReplacedTopicLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, p := start(t, []fakebroker.Option{fakebroker.Topic("t", 8)}, producer.BatchSize(100))
		keyless := producer.Record{Topic: "t"}
		for requireSent(t, p, keyless, time.Second).Partition == 0 { // until it sticks to another partition
		}
		replaceTopic(t, k, fakebroker.TopicSpec{Name: "t", Partitions: 1})
		p.Client().RefreshMetadata()
		time.Sleep(time.Second)
		for i := range 10 {
			requireSent(t, p, keyless, 5*time.Second)
			requireSent(t, p, producer.Record{Topic: "t", Key: fmt.Append(nil, i)}, 5*time.Second)
		}
	})
}

// withoutTopicIDs makes the brokers those of 2.1 to 2.7: they have leader epochs and no topic ids.
func (l *leaders) withoutTopicIDs() {
	l.SetVersions(wire.KeyMetadata, 0, 9)
	l.SetVersions(wire.KeyProduce, 0, 8)
}

func TestWithoutTopicIDsARepeatedLowerEpochCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeaders(t, 3)
		l.withoutTopicIDs()
		l.lead(7, 1)
		p := l.producer()
		requireSent(t, p, producer.Record{Topic: "t"}, time.Second)
		l.lead(1, 2)
		requireSent(t, p, producer.Record{Topic: "t"}, 5*time.Second)
	})
}

func TestWithoutTopicIDsFewerPartitionsCountWhenRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeaders(t, 1)
		l.withoutTopicIDs()
		l.lead(0, 1, 1, 1, 1)
		p := l.producer()
		requireSent(t, p, producer.Record{Topic: "t"}, time.Second)
		l.lead(0, 1)
		for _, want := range []int32{4, 4, 1} { // one broker may not know new partitions yet
			p.Client().RefreshMetadata()
			time.Sleep(time.Second)
			n, err := p.Partitions(t.Context(), "t")
			require.NoError(t, err)
			require.Equal(t, want, n)
		}
		for i := range 10 {
			requireSent(t, p, producer.Record{Topic: "t", Key: fmt.Append(nil, i)}, time.Second)
		}
	})
}

// Before version 13 a produce response names no topic id. A broker that is behind may hint at a leader of the old
// topic.
func TestHintAboutDeletedTopicDoesNotLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeaders(t, 2)
		l.SetVersions(wire.KeyProduce, 0, 12)
		l.lead(7, 2)
		l.SetTopic("t", 0, 1) // metadata has the new topic already
		p := l.producer(producer.DeliveryTimeout(time.Minute))
		require.NoError(t, p.Warm(t.Context(), "t"))
		requireSent(t, p, producer.Record{Topic: "t"}, time.Second)
		l.hints.Store(false)
		l.lead(0, 1)
		requireSent(t, p, producer.Record{Topic: "t"}, 5*time.Second)
	})
}
