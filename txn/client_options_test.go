package txn_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// copyOnce sends n records to the topic in, and pipes them to the topic out. That uses every role of a client.
func copyOnce(t *testing.T, k *fakebroker.Cluster, cl *client.Client, n int, opts ...producer.Option) {
	p, err := producer.New(cl, opts...)
	require.NoError(t, err)
	r := producer.Record{Topic: "in", Value: []byte(strings.Repeat("book ", 100))}
	_, err = p.SendEach(t.Context(), slices.Repeat([]producer.Record{r}, n))
	require.NoError(t, err)
	c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("in"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted))
	require.NoError(t, err)
	s, err := txn.New(t.Context(), cl, "copy")
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	err = s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		return tx.Submit(ctx, producer.Record{Topic: "out", Value: r.Value}, nil)
	})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NoError(t, cl.Close())
	copies, err := k.TopicRecords(t.Context(), "out", 0)
	require.NoError(t, err)
	require.Len(t, copies, n)
}

type latestVersions struct {
	client.NopObserver
	mu   sync.Mutex
	used map[wire.Key]int16
}

func (v *latestVersions) Requested(e client.RequestEvent) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if e.Err == nil {
		v.used[e.Key] = max(v.used[e.Key], e.Version)
	}
}

func TestNoRoleExceedsMaxVersion(t *testing.T) {
	for key, limit := range map[wire.Key]int16{
		wire.KeyProduce: 8, wire.KeyFetch: 11, wire.KeyMetadata: 8, wire.KeyListOffsets: 4, wire.KeyEndTxn: 3,
		wire.KeyTxnOffsetCommit: 3, wire.KeyOffsetFetch: 7, wire.KeyFindCoordinator: 2, wire.KeyInitProducerId: 3,
		wire.KeyConsumerGroupHeartbeat: -1,
	} {
		t.Run(key.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, fakebroker.Topic("in", 2), fakebroker.Topic("out", 2), fewInternalPartitions)
				versions := &latestVersions{used: map[wire.Key]int16{}}
				cl, err := client.New(client.Cluster(k), client.MaxVersion(key, limit), client.Observe(versions))
				require.NoError(t, err)
				defer cl.Close()
				copyOnce(t, k, cl, wiretest.Effort(t, 300, 3000))
				used, sent := versions.used[key]
				require.Equal(t, limit >= 0, sent)
				require.Equal(t, max(limit, 0), used)
			})
		})
	}
}

func TestOnBatchSeesTheSameOnBothSides(t *testing.T) {
	for _, codec := range []producer.Codec{producer.None, producer.Gzip, producer.Snappy, producer.LZ4, producer.Zstd} {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Topic("in", 2), fakebroker.Topic("out", 2))
			var mu sync.Mutex
			batches, records := map[string][]client.BatchEvent{}, 0
			cl, err := client.New(client.Cluster(k), client.OnBatch(func(e client.BatchEvent) {
				mu.Lock()
				defer mu.Unlock()
				if role := e.Role; e.Topic == "in" {
					e.Role = ""
					batches[role] = append(batches[role], e)
					records += e.Records
				}
			}))
			require.NoError(t, err)
			defer cl.Close()
			copyOnce(t, k, cl, 3000, producer.Compression(codec))
			require.Equal(t, 2*3000, records)
			require.ElementsMatch(t, batches["producer"], batches["consumer"])
			e := batches["consumer"][0]
			require.Equal(t, string(codec), e.Compression)
			require.Equal(t, codec != producer.None, e.Bytes < e.UncompressedBytes)
		})
	}
}

// kfake responds like this for a new group.
func TestAGroupThatIsNotFoundHasNoOffsets(t *testing.T) {
	for _, version := range []int16{7, 9} {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Topic("in", 2), fakebroker.Topic("out", 2))
			k.Inject(fault.On(wire.KeyOffsetFetch).Error(errcode.GroupIdNotFound))
			cl, err := client.New(client.Cluster(k), client.MaxVersion(wire.KeyOffsetFetch, version))
			require.NoError(t, err)
			defer cl.Close()
			rows, err := admin.New(cl).ListGroupOffsets(t.Context(), "g")
			require.NoError(t, err)
			require.Empty(t, rows)
			rows, err = admin.New(cl).ListGroupOffsets(t.Context(), "g", admin.TopicPartition{Topic: "in"})
			require.NoError(t, err)
			require.EqualValues(t, -1, rows[0].Offset)
			copyOnce(t, k, cl, 3000)
		})
	}
}
