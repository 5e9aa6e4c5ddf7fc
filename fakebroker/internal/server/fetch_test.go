package server

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// A batch that is too small for min.bytes, also with what was there before, does not end the wait.
func TestAFetchWaitsOnWhenTooLittleHasCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, conn := openBroker(t, vfs.NewMem(), nil)
		t.Cleanup(func() { require.NoError(t, b.Close()) })
		a := &admin{t: t, broker: b, conn: conn}
		a.create("orders", 1)
		p := b.replicas.Topic("orders").Partition(0)
		size := appendTo(t, p, 600)
		began := time.Now()
		more := make(chan int, 1)
		time.AfterFunc(time.Second, func() { more <- appendTo(t, p, 100) })
		got := send[*message.FetchResponse](a, 12, waitingFetch(1000, "orders")).Responses[0].Partitions[0]
		require.Len(t, got.Records, size+<-more)
		require.Equal(t, 5*time.Second, time.Since(began))
		require.NoError(t, conn.Close())
	})
}

// appendTo appends a record of a size, and returns that of its batch.
func appendTo(t *testing.T, p *replicas.Partition, bytes int) int {
	r := record.NewBuilder(nil)
	r.Append(1, nil, make([]byte, bytes), nil)
	batch := r.Seal(record.NoProducer())
	_, err := p.Replica.Append(time.Now(), true, func(epoch int32) (storage.AppendInfo, error) {
		return p.Log.AppendAsLeader(batch, epoch, storage.FromClient, time.Now())
	})
	assert.NoError(t, err)
	return len(batch)
}

// waitingFetch waits 5 s for bytes in partition 0 of topics.
func waitingFetch(minBytes int32, topics ...string) *message.FetchRequest {
	req := message.NewFetchRequest()
	req.MaxWaitMs, req.MinBytes, req.MaxBytes, req.SessionEpoch = 5000, minBytes, 1<<20, -1
	for _, topic := range topics {
		req.Topics = append(req.Topics, message.FetchRequestFetchTopic{Topic: topic, Partitions: []message.FetchRequestFetchPartition{
			{CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, PartitionMaxBytes: 1 << 20}}})
	}
	return req
}

func TestAPartitionThatIsDeletedEndsTheWaitOfAFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, conn := openBroker(t, vfs.NewMem(), nil)
		t.Cleanup(func() { require.NoError(t, b.Close()) })
		a := &admin{t: t, broker: b, conn: conn}
		a.create("stays", 1)
		a.create("goes", 1)
		began := time.Now()
		deleted := make(chan error, 1)
		time.AfterFunc(time.Second, func() {
			name := "goes"
			_, err := b.Propose(context.Background(), &message.DeleteTopicsRequest{Topics: []message.DeleteTopicState{{Name: &name}}})
			deleted <- err
		})
		got := send[*message.FetchResponse](a, 12, waitingFetch(1, "stays", "goes"))
		require.Equal(t, time.Second, time.Since(began))
		require.NoError(t, <-deleted)
		require.Zero(t, got.Responses[0].Partitions[0].ErrorCode)
		require.Equal(t, errcode.UnknownTopicOrPartition, errcode.Code(got.Responses[1].Partitions[0].ErrorCode))
		require.NoError(t, conn.Close())
	})
}

// Between an append and the move of the high watermark, a batch is in the log but not readable. A fetch that arrives
// then must be woken when the high watermark moves, at any isolation level and min.bytes.
func TestAFetchWaitsForTheWatermarkNotForTheAppend(t *testing.T) {
	for _, isolation := range []int8{0, 1} {
		for _, minBytes := range []int32{1, 100} {
			synctest.Test(t, func(t *testing.T) {
				b, conn := openBroker(t, vfs.NewMem(), nil)
				t.Cleanup(func() { require.NoError(t, b.Close()) })
				a := &admin{t: t, broker: b, conn: conn}
				a.create("orders", 1)
				p := b.replicas.Topic("orders").Partition(0)
				r := record.NewBuilder(nil)
				r.Append(1, nil, make([]byte, 200), nil)
				info, err := p.Log.AppendAsLeader(r.Seal(record.NoProducer()), 0, storage.FromClient, time.Now())
				require.NoError(t, err)
				began := time.Now()
				time.AfterFunc(time.Second, func() {
					p.Log.SetHighWatermark(info.LastOffset + 1)
					b.replicas.Changed(p.Replica)
				})
				req := waitingFetch(minBytes, "orders")
				req.IsolationLevel = isolation
				require.NotEmpty(t, send[*message.FetchResponse](a, 12, req).Responses[0].Partitions[0].Records)
				require.Equal(t, time.Second, time.Since(began), "isolation level %d, %d bytes", isolation, minBytes)
				require.NoError(t, conn.Close())
			})
		}
	}
}
