package producer_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const topicsRoundTrip = 20 * time.Millisecond

// withTopics runs f with the topic orders of one partition, and n others. Missing topics are not created.
func withTopics(t *testing.T, n int, f func(t *testing.T, s *stream, names []string), opts ...producer.Option) {
	synctest.Test(t, func(t *testing.T) {
		var names []string
		setup := []fakebroker.Option{fakebroker.Topic("orders", 1),
			fakebroker.Config("auto.create.topics.enable", "false")}
		for i := range n {
			names = append(names, fmt.Sprint("tenant-", i))
			setup = append(setup, fakebroker.Topic(names[i], 1))
		}
		k := fakebroker.Start(t, setup...)
		k.Net().Delay(topicsRoundTrip/2, fakebroker.Clients)
		f(t, newStream(t, k, opts...), names)
	})
}

// growOrders adds partitions through another client, so that the producer does not hear of it.
func growOrders(s *stream, partitions int) {
	cl, err := client.New(client.Cluster(s.k))
	require.NoError(s.t, err)
	defer cl.Close()
	_, err = admin.New(cl).EnsureTopics(s.t.Context(), []admin.NewTopic{{Name: "orders", Partitions: partitions}})
	require.NoError(s.t, err)
}

func TestAMissingTopicDoesNotStopTheOthersOfSendEach(t *testing.T) {
	withTopics(t, 1, func(t *testing.T, s *stream, names []string) {
		records := []producer.Record{{Topic: "missing"}, {Topic: "orders"}, {Topic: names[0]}, {Topic: "orders"}}
		results, err := s.p.SendEach(deadline(t, 10*time.Second), records)
		require.ErrorIs(t, err, client.ErrUnknownTopic)
		require.ErrorContains(t, err, "1 of 4 records failed")
		require.EqualValues(t, 1, results[3].Offset)
	}, producer.Linger(time.Minute))
}

func TestMissingTopicsAreWaitedForTogether(t *testing.T) {
	withTopics(t, 0, func(t *testing.T, s *stream, _ []string) {
		var names []string
		var records []producer.Record
		for i := range 10 {
			names = append(names, fmt.Sprint("missing-", i))
			records = append(records, producer.Record{Topic: names[i]})
		}
		began := time.Now()
		_, err := s.p.SendEach(t.Context(), records)
		require.ErrorContains(t, err, "10 of 10 records failed")
		require.ErrorIs(t, s.p.Warm(t.Context(), names...), client.ErrUnknownTopic)
		require.Equal(t, 2*time.Minute, time.Since(began))
	})
}

// renamer is an interceptor that sends the records of alias to orders.
type renamer struct{ ended *atomic.Int32 }

func (renamer) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	if r.Topic == "alias" {
		r.Topic = "orders"
	}
	return ctx, nil
}

func (x renamer) OnEnd(context.Context, *producer.Record, producer.Ack, error) { x.ended.Add(1) }

func TestSendEachLooksUpTheTopicThatAnInterceptorSets(t *testing.T) {
	var ended atomic.Int32
	withTopics(t, 0, func(t *testing.T, s *stream, _ []string) {
		results, _ := s.p.SendEach(t.Context(), []producer.Record{{Topic: "missing"}, {Topic: "alias"}})
		require.ErrorIs(t, results[0].Err, client.ErrUnknownTopic)
		require.NoError(t, results[1].Err)
		require.EqualValues(t, 2, ended.Load())
	}, producer.Intercept(renamer{&ended}))
}

func TestIdleTopicsAreRefreshedTogether(t *testing.T) {
	idle := wiretest.Effort(t, 15*time.Minute, time.Hour) // longer than metadata and idle connections last
	withTopics(t, 40, func(t *testing.T, s *stream, names []string) {
		require.NoError(t, s.p.Warm(t.Context(), names...))
		time.Sleep(idle)
		began := time.Now()
		var keyed []producer.Record
		for _, name := range names {
			require.NoError(t, s.p.Submit(t.Context(), producer.Record{Topic: name}, nil))
			keyed = append(keyed, producer.Record{Topic: name, Key: []byte("key")})
		}
		require.NoError(t, s.p.Flush(t.Context()))
		require.LessOrEqual(t, time.Since(began), 8*topicsRoundTrip)

		time.Sleep(idle)
		began = time.Now()
		_, err := s.p.SendEach(t.Context(), keyed)
		require.NoError(t, err)
		require.LessOrEqual(t, time.Since(began), 8*topicsRoundTrip)
		require.EqualValues(t, 2*len(names), s.p.Client().Metrics().SentRecords)
	})
}

func TestAKeyFindsThePartitionsThatAnIdleTopicHasGot(t *testing.T) {
	withTopics(t, 0, func(t *testing.T, s *stream, _ []string) {
		time.Sleep(time.Hour)
		growOrders(s, 12)
		key := []byte("key")
		want := partition.Default.Partition(&partition.Topic{Partitions: 12}, key, nil)
		require.NotZero(t, want)
		s.k.Inject(fault.Metadata().Delay(3 * time.Second))
		ack, err := s.p.Send(t.Context(), producer.Record{Topic: "orders", Key: key})
		require.NoError(t, err)
		require.Equal(t, want, ack.Partition)
	})
}

func TestAnIdleTopicTakesRecordsInAnOutage(t *testing.T) {
	withTopics(t, 0, func(t *testing.T, s *stream, _ []string) {
		time.Sleep(time.Hour)
		require.NoError(t, s.k.Stop(t.Context()))
		began := time.Now()
		s.submit(100, 100, nil)
		require.Equal(t, 5*time.Second, time.Since(began), "only the first record waits for a new view")

		_, err := s.p.Send(deadline(t, 5*time.Second), producer.Record{Topic: "orders"})
		require.ErrorContains(t, err, "connection refused")
		require.NotErrorIs(t, err, errcode.UnknownTopicOrPartition)
		require.NoError(t, s.k.Restart(t.Context()))
		require.NoError(t, s.p.Flush(t.Context()))
		require.EqualValues(t, 100, s.p.Client().Metrics().SentRecords)
	})
}

func TestAPartitionThatTheViewLacksCausesARefresh(t *testing.T) {
	withTopics(t, 0, func(t *testing.T, s *stream, _ []string) {
		growOrders(s, 2)
		_, err := s.p.Send(t.Context(), producer.Record{Topic: "orders"}.To(1))
		require.NoError(t, err)

		began := time.Now()
		for range 1000 {
			err = s.p.Submit(t.Context(), producer.Record{Topic: "orders"}.To(2), nil)
		}
		require.ErrorContains(t, err, "Record.To named partition 2 of topic orders, which has partitions 0 to 1")
		require.Less(t, time.Since(began), time.Second)
	})
}

func TestRecordsWithoutAKeyAvoidTheOfflinePartitionOfAnIdleTopic(t *testing.T) {
	wiretest.LongTest(t)
	synctest.Test(t, func(t *testing.T) {
		k, p := start(t, []fakebroker.Option{fakebroker.Brokers(3),
			fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 6, Replicas: 1})})
		require.NoError(t, p.Warm(t.Context(), "orders"))
		require.NoError(t, k.Stop(t.Context(), k.Leader("orders", 0)))
		idle := wiretest.Effort(t, 15*time.Minute, time.Hour) // longer than metadata and idle connections last
		for range wiretest.Effort(t, 1, 3) {
			time.Sleep(idle)
			_, err := p.Send(t.Context(), text("orders", "v"))
			require.NoError(t, err)

			time.Sleep(idle)
			require.NoError(t, p.Submit(t.Context(), text("orders", "v"), nil))
			require.NoError(t, p.Flush(deadline(t, time.Second)))
		}
	})
}
