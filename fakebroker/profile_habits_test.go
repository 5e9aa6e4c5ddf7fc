package fakebroker_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func versionsRequest() *message.ApiVersionsRequest {
	req := message.NewApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "test", "1"
	return req
}

func TestAProfileServesOnlyItsVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Profile("2.1"))
		c := connect(t, k)
		var refusal message.ApiVersionsResponse
		c.send(3, versionsRequest())
		c.receive(0, &refusal)
		require.EqualValues(t, errcode.UnsupportedVersion, refusal.ErrorCode)
		require.Empty(t, refusal.ApiKeys)
		listed := call[*message.ApiVersionsResponse](c, 2, versionsRequest()).ApiKeys
		require.Contains(t, listed, message.ApiVersion{ApiKey: int16(wire.KeyFetch), MinVersion: 4, MaxVersion: 10})

		c.send(8, message.NewMetadataRequest())
		c.closed()
		c = connect(t, k)
		c.send(0, message.NewDescribeClusterRequest())
		c.closed()
	})
}

func TestTheHabitsOfEventHubs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Profile("eventhubs-premium"), fakebroker.Topic("in", 1))
		c := connect(t, k)
		c.send(4, versionsRequest())
		c.closed()
		c = connect(t, k)
		require.Len(t, call[*message.ProduceResponse](c, 7, produceRequest("in", 0, 0, batch(t, "a"))).Responses, 1, "acks=0")
		offsets := message.NewListOffsetsRequest()
		offsets.ReplicaId = -1
		offsets.Topics = []message.ListOffsetsTopic{{Name: "in", Partitions: []message.ListOffsetsPartition{{Timestamp: -1, CurrentLeaderEpoch: -1}}}}
		end := call[*message.ListOffsetsResponse](c, 7, offsets).Topics[0].Partitions[0]
		require.EqualValues(t, 1, end.Offset)
		require.EqualValues(t, -1, end.LeaderEpoch)

		epochs := message.NewOffsetForLeaderEpochRequest()
		epochs.Topics = []message.OffsetForLeaderTopic{{Topic: "in",
			Partitions: []message.OffsetForLeaderPartition{{CurrentLeaderEpoch: -1}}}}
		epochEnd := call[*message.OffsetForLeaderEpochResponse](c, 3, epochs).Topics[0].Partitions[0]
		require.EqualValues(t, -1, epochEnd.LeaderEpoch)
		require.EqualValues(t, -1, epochEnd.EndOffset)

		cl := quietClient(t, k)
		_, err := admin.New(cl).AlterGroupOffsets(t.Context(), "g", map[admin.TopicPartition]admin.NewOffset{{Topic: "in"}: {Offset: 1}})
		require.NoError(t, err)
		committed := message.NewOffsetFetchRequest()
		committed.GroupId, committed.Topics = "g", nil
		require.Zero(t, call[*message.OffsetFetchResponse](c, 7, committed).Topics[0].Partitions[0].CommittedLeaderEpoch)

		send := func(size int, opts ...producer.Option) error {
			p, err := producer.New(cl, opts...)
			require.NoError(t, err)
			defer p.Close()
			_, err = p.Send(t.Context(), producer.Record{Topic: "in", Value: make([]byte, size)})
			return err
		}
		require.NoError(t, send(1000, producer.Compression(producer.Gzip)))
		err = send(1000, producer.Compression(producer.Zstd))
		require.ErrorIs(t, err, errcode.UnsupportedForMessageFormat)
		require.ErrorContains(t, err, "hint: the broker may not accept compression.type=zstd")
		require.NoError(t, send(1_040_000))
		require.Regexp(t, `request of 1047\d+ bytes.*MaxRequestSize`, send(1_047_000, func(c *producer.Config) { c.Retries = 1 }).Error())

		k.Inject(fault.Produce().Error(errcode.PolicyViolation).Times(1))
		require.ErrorContains(t, send(1), "throttled for too long")
	})
}

// loginRefusals counts attempts to connect that ended with ErrAuth.
type loginRefusals struct {
	client.NopObserver
	n atomic.Int32
}

func (r *loginRefusals) Connected(e client.ConnectEvent) {
	if errors.Is(e.Err, client.ErrAuth) {
		r.n.Add(1)
	}
}

// Twelve services start at the same time on a broker that accepts four logins a second.
func TestNoRecordFailsAtTheLoginRateOfMSK(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Profile("msk"), fakebroker.User("alice", "wonder"), fakebroker.Topic("in", 3))
		var refused loginRefusals
		newClient := func() *client.Client {
			return quietClient(t, k, client.SASL(sasl.Plain(sasl.User("alice", "wonder"))), client.Observe(&refused))
		}
		var all sync.WaitGroup
		for range 11 {
			all.Go(func() { sendToEach(t, newClient(), "a") })
		}
		require.Len(t, runUntil(t, newClient(), 33), 33)
		all.Wait()
		require.GreaterOrEqual(t, refused.n.Load(), int32(8))
	})
}

// The program's password is wrong for a while, and all logins end at that time.
func TestAPasswordThatArrivesLateStopsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.User("alice", "wonder"), fakebroker.Topic("in", 3))
		var wrong atomic.Bool
		cl := quietClient(t, k, client.SASL(sasl.Plain(func(ctx context.Context) (sasl.Credentials, error) {
			if wrong.Load() {
				return sasl.User("alice", "old")(ctx)
			}
			return sasl.User("alice", "wonder")(ctx)
		})))
		sendToEach(t, cl, "a")
		s, err := txn.New(t.Context(), cl, "id")
		require.NoError(t, err)
		var all sync.WaitGroup
		defer all.Wait()
		all.Go(func() { require.Len(t, runUntil(t, cl, 7), 7) })
		time.Sleep(10 * time.Second)
		wrong.Store(true)
		k.Disconnect()
		time.AfterFunc(6*time.Second, func() { wrong.Store(false) })
		all.Go(func() {
			require.NoError(t, s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
				return tx.Submit(ctx, producer.Record{Topic: "in"}, nil)
			}))
		})
		sendToEach(t, cl, "b")
	})
}

func TestConfluentCloudWantsThreeReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Profile("confluent-cloud"), fakebroker.TopicWith(fakebroker.TopicSpec{Name: "seeded", Partitions: 1, Replicas: 1}))
		a := admin.New(quietClient(t, k))
		_, err := a.CreateTopics(t.Context(), admin.NewTopic{Name: "one", Partitions: 1, Replicas: 1})
		require.ErrorIs(t, err, errcode.PolicyViolation)
		require.ErrorContains(t, err, "replication factor must be 3")
		_, err = a.CreateTopics(t.Context(), admin.NewTopic{Name: "two", Partitions: 1, Replicas: 2},
			admin.NewTopic{Name: "three", Partitions: 1, Replicas: 3}, admin.NewTopic{Name: "default", Partitions: 1})
		require.ErrorIs(t, err, errcode.PolicyViolation)
		topics, err := a.ListTopics(t.Context())
		require.NoError(t, err)
		var names []string
		for _, topic := range topics {
			names = append(names, topic.Name)
		}
		require.ElementsMatch(t, []string{"seeded", "three", "default"}, names)
	})
}

func TestRedpandaListsAbortedTransactionsUnsorted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Profile("redpanda"), fakebroker.Topic("in", 1))
		cl := quietClient(t, k)
		for _, id := range []string{"aborts-1", "aborts-2", "commits"} {
			s, err := txn.New(t.Context(), cl, id)
			require.NoError(t, err)
			_ = s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
				_, err := tx.Send(ctx, producer.Record{Topic: "in", Value: []byte(id)})
				require.NoError(t, err)
				if id != "commits" {
					return errors.New("abort")
				}
				return nil
			})
			synctest.Wait() // for the marker
		}
		req := fetchRequest("in", 0, 0)
		req.IsolationLevel = 1
		aborted := call[*message.FetchResponse](connect(t, k), 11, req).Responses[0].Partitions[0].AbortedTransactions
		require.Len(t, aborted, 2)
		require.Greater(t, aborted[0].FirstOffset, aborted[1].FirstOffset)

		c, err := consumer.New(cl, consumer.Topics("in"), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
		require.NoError(t, err)
		records, err := c.Poll(t.Context(), 0)
		require.NoError(t, err)
		require.Len(t, records, 1)
		require.Equal(t, "commits", string(records[0].Value))
	})
}
