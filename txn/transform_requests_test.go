package txn_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/wire"
)

// unhurried is a round-robin partitioner that takes time, so the producer runs beside the submit even on one processor.
func unhurried(partitions int32) producer.Option {
	var records atomic.Int32
	return producer.Partitioner(partition.Func(func(*partition.Topic, []byte, []byte) int32 {
		time.Sleep(time.Millisecond)
		return records.Add(1) % partitions
	}))
}

func writeFourKilobytes(_ context.Context, r consumer.Record) ([]producer.Record, error) {
	return []producer.Record{{Topic: "out", Key: padding[:4000], Value: r.Value}}, nil
}

func TestASlowBrokerGetsOneProduceRequestForEachTransaction(t *testing.T) {
	cases := map[string]struct {
		opts       []any
		leastBytes int64 // of a transaction, before compression
	}{
		"a submit that takes time": {[]any{unhurried(2)}, 700_000},
		"one partition":            {[]any{unhurried(1)}, 700_000},
		"compression":              {[]any{unhurried(2), producer.Compression(producer.Snappy)}, 1_400_000},
		"small batches":            {[]any{unhurried(2), producer.BatchSize(64 << 10)}, 90_000},
		"small requests":           {[]any{unhurried(2), producer.MaxRequestSize(300_000)}, 200_000},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			inPlant(t, 2, 2, func(t *testing.T, p *plant) {
				p.write(3500)
				slow := fault.On(wire.KeyProduce, wire.KeyTxnOffsetCommit, wire.KeyEndTxn).Delay(4 * time.Second)
				rule := p.k.Inject(slow.Client("a"))
				var bytes atomic.Int64
				count := client.OnBatch(func(e client.BatchEvent) {
					if e.Role == "producer" {
						bytes.Add(int64(e.UncompressedBytes))
					}
				})
				w := p.pod("a", append(c.opts, count)...).transform(writeFourKilobytes, consumer.GracePeriod(time.Minute))

				const first, last = 7, 10
				require.NoError(t, p.k.AwaitRequests(t.Context(), wire.KeyEndTxn, first))
				before := p.k.Requests(wire.KeyProduce)
				bytes.Store(0)
				require.NoError(t, p.k.AwaitRequests(t.Context(), wire.KeyEndTxn, last))
				require.EqualValues(t, last-first, p.k.Requests(wire.KeyProduce)-before)
				require.Greater(t, bytes.Load(), (last-first)*c.leastBytes)
				rule.Remove()
				require.NoError(t, w.stop())
			})
		})
	}
}

func TestASlowTransactionSpreadsRecordsWithoutAKey(t *testing.T) {
	inPlant(t, 2, 2, func(t *testing.T, p *plant) {
		p.k.Inject(fault.Produce().Delay(time.Second).Client("a"))
		var bytes [2]atomic.Int64
		count := client.OnBatch(func(e client.BatchEvent) {
			if e.Role == "producer" {
				bytes[e.Partition].Add(int64(e.Bytes))
			}
		})
		output := slices.Repeat([]producer.Record{{Topic: "out", Value: padding[:1000]}}, 200) // less than batch.size
		w := p.pod("a", count).transform(func(context.Context, consumer.Record) ([]producer.Record, error) {
			return output, nil
		}, consumer.GracePeriod(time.Minute))
		p.write(1)
		time.Sleep(20 * time.Second)

		bytes[0].Store(0)
		bytes[1].Store(0)
		p.write(1)
		time.Sleep(20 * time.Second)
		require.InDelta(t, 100_000, bytes[0].Load(), 20_000)
		require.InDelta(t, 100_000, bytes[1].Load(), 20_000)
		require.NoError(t, w.stop())
	})
}

func TestBatchesThatWaitForTheCommitGiveWayToAFullBuffer(t *testing.T) {
	inPlant(t, 2, 2, func(t *testing.T, p *plant) {
		p.write(1)
		p.k.Inject(fault.Produce().Delay(time.Second).Client("a"))
		const outputs = 100 // twice the buffer
		w := p.pod("a", unhurried(2), producer.BufferMemory(200_000), producer.BatchSize(128<<10)).transform(
			func(_ context.Context, r consumer.Record) (out []producer.Record, _ error) {
				for range outputs {
					out = append(out, producer.Record{Topic: "out", Key: padding[:4000], Value: r.Value})
				}
				return out, nil
			}, consumer.GracePeriod(time.Minute))
		time.Sleep(20 * time.Second)

		p.write(1)
		time.Sleep(20 * time.Second)
		require.Len(t, p.outcome(), 2*outputs)
		require.NoError(t, w.stop())
	})
}
