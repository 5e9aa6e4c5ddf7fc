package txn_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const largeOutput = 150_000

var padding = make([]byte, largeOutput)

func enlarge(_ context.Context, r consumer.Record) ([]producer.Record, error) {
	out := copyOf(r)
	out[0].Key = padding
	return out, nil
}

func TestOutputBehindAStuckRecordIsBounded(t *testing.T) {
	wiretest.LongTest(t)
	const memory, workers, each = 4 << 20, 4, 50
	for name, c := range map[string]struct {
		limit     any
		failsOnce bool
	}{
		"buffer.memory": {limit: producer.BufferMemory(memory)},
		"MemoryBudget":  {limit: client.MemoryBudget(4 * memory)},
		"retries":       {limit: producer.BufferMemory(memory), failsOnce: true},
	} {
		t.Run(name, func(t *testing.T) {
			inTransformPlant(t, 2, func(t *testing.T, p *plant) {
				p.write(2 * each)
				var held atomic.Int64
				release := make(chan struct{})
				w := p.pod("a", c.limit, txn.TransformCommitEvery(20*time.Second))
				w.transform(stuckAt(0, release, func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
					if c.failsOnce && consumer.Attempt(ctx) == 1 {
						return nil, errCall
					}
					if r.Partition == 0 {
						held.Add(largeOutput)
					}
					return enlarge(ctx, r)
				}), consumer.Concurrency(workers))

				time.Sleep(31 * time.Second)
				require.Len(t, p.outcome(), each, "the other partition goes on, and does not wait for the interval")
				require.LessOrEqual(t, held.Load(), int64(memory/2+workers*largeOutput))
				require.Contains(t, w.log.String(), "in-0 offset 0")
				close(release)
				p.once()
			})
		})
	}
}

func TestAllOutputOfTransformCrossesASlowLink(t *testing.T) {
	wiretest.LongTest(t)
	bothKinds(t, func(t *testing.T, level int16) {
		inPlant(t, level, 2, func(t *testing.T, p *plant) {
			p.write(80) // two minutes
			link := p.k.Net().Bandwidth(100_000, fakebroker.Clients)
			w := p.pod("a").transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
				time.Sleep(time.Millisecond) // so that all output comes at once
				return enlarge(ctx, r)
			}, consumer.Concurrency(80))
			time.Sleep(31 * time.Second)
			require.NotEmpty(t, w.log.Lines("cause=slow", p.k.Addrs()[0]), w.log.String())

			time.Sleep(40 * time.Second)
			offsets, err := w.c.Committed(t.Context())
			require.NoError(t, err)
			require.Len(t, offsets, 2)
			for _, o := range offsets {
				require.Positive(t, o.At, "the partitions take turns")
			}
			require.NoError(t, p.k.AwaitCommitted(t.Context(), "g", "in"))
			link.Heal()
			p.once()
			require.Empty(t, w.log.Lines("aborted"))
			require.EqualValues(t, 80, w.calls.Load())
		})
	})
}

func TestOutputBehindAFailingRecordOfABatchIsBounded(t *testing.T) {
	inTransformPlant(t, 2, func(t *testing.T, p *plant) {
		const memory, batchRecords, each = 4 << 20, 4, 50
		p.write(2 * each)
		var held atomic.Int64
		handle := func(ctx context.Context, batch []consumer.Record) (lists [][]producer.Record, _ error) {
			failed := consumer.BatchErrors{}
			for i, r := range batch {
				if numberOf(r) == 0 && consumer.Attempt(ctx) == 1 {
					failed[i] = consumer.RetryAfter(errCall, time.Minute)
				} else if r.Partition == 0 {
					held.Add(largeOutput)
				}
				out, _ := enlarge(ctx, r)
				lists = append(lists, out)
			}
			return lists, failed
		}
		w := p.pod("a", producer.BufferMemory(memory))
		w.start(func(ctx context.Context) error {
			return w.s.TransformBatches(ctx, w.c, handle, consumer.BatchRecords(batchRecords))
		})

		time.Sleep(31 * time.Second)
		require.Len(t, p.outcome(), each)
		require.LessOrEqual(t, held.Load(), int64(memory/2+batchRecords*largeOutput))
		require.Contains(t, w.log.String(), "in-0 offset 0")
		p.once()
	})
}

func TestABusyPartitionUsesTheRoomForOutputOfIdleOnes(t *testing.T) {
	inTransformPlant(t, 48, func(t *testing.T, p *plant) {
		p.parts = 1 // gets all records
		p.write(50)
		release := make(chan struct{})
		w := p.pod("a").transform(stuckAt(0, release, enlarge), consumer.Concurrency(4))
		time.Sleep(5 * time.Second)
		require.EqualValues(t, 50, w.calls.Load())
		close(release)
		p.once()
	})
}

func TestTransformStopsCleanlyWithABacklogOnASlowLink(t *testing.T) {
	bothKinds(t, func(t *testing.T, level int16) {
		inPlant(t, level, 2, func(t *testing.T, p *plant) {
			p.write(2000)
			link := p.k.Net().Bandwidth(100_000, fakebroker.Clients)
			w := p.pod("a").transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
				time.Sleep(10 * time.Millisecond)
				return []producer.Record{{Topic: "out", Value: padding[:10_000]}}, nil
			}, consumer.GracePeriod(10*time.Second))
			time.Sleep(40 * time.Second)
			require.NoError(t, w.stop())
			link.Heal()
			require.Len(t, p.outcome(), int(w.calls.Load()))
			require.Greater(t, w.calls.Load(), int64(360), "the link is busy")
		})
	})
}
