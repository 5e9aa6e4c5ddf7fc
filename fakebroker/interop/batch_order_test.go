package interop

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// TestASinkThatStoresItsOffsetsSurvivesAFailedWrite loads a topic into a sink that skips the records below its stored offsets.
// If a later batch overtook the one that has failed, the sink would skip that batch's retry.
func TestASinkThatStoresItsOffsetsSurvivesAFailedWrite(t *testing.T) {
	t.Parallel()
	onBothBrokers(t, func(t *testing.T, addr string) {
		const topic, records = "batch-order", 50_000
		cl := newClient(t, addr)
		createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: 6, Replicas: 1})
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		p, err := producer.New(cl)
		require.NoError(t, err)
		for i := range records {
			require.NoError(t, p.Submit(ctx, producer.Record{Topic: topic, Key: fmt.Append(nil, i), Value: []byte("row")}, nil))
		}
		require.NoError(t, p.Close())

		c, err := consumer.New(cl, consumer.Group(topic), consumer.Topics(topic), consumer.From(consumer.Earliest), consumer.UntilEnd())
		require.NoError(t, err)
		defer func() { assert.NoError(t, c.Close()) }()
		next, rows, writes := map[int32]int64{}, 0, 0
		require.NoError(t, c.RunBatches(ctx, func(_ context.Context, batch []consumer.Record) error {
			writes++
			if writes == 3 {
				return errors.New("canceling statement due to statement timeout")
			}
			for _, r := range batch {
				if r.Offset >= next[r.Partition] {
					next[r.Partition] = r.Offset + 1
					rows++
				}
			}
			return nil
		}))
		require.Equal(t, records, rows)
	})
}
