package consumer_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/record"
)

// These tests are about backlogs with one record in each batch, which Run takes from the reader many at a time.

var smallBatchCodecs = []producer.Codec{producer.None, producer.LZ4}

func single(i int) producer.Record {
	return producer.Record{Topic: "orders", Key: fmt.Append(nil, i), Value: make([]byte, 200)}
}

func (fl *fleet) writeSingly(codec producer.Codec, n int) {
	p, err := producer.New(fl.cl, producer.Compression(codec))
	require.NoError(fl.t, err)
	for i := range n {
		_, err := p.Send(fl.t.Context(), single(i))
		require.NoError(fl.t, err)
	}
	require.NoError(fl.t, p.Close())
}

// runOffsets runs an empty handler until Run returns, and returns the offsets that it has got.
func runOffsets(t *testing.T, c *consumer.Consumer, opts ...consumer.RunOption) (offsets []int64, _ error) {
	var mu sync.Mutex
	err := c.Run(within(t, time.Hour), func(_ context.Context, r consumer.Record) error {
		mu.Lock()
		defer mu.Unlock()
		offsets = append(offsets, r.Offset)
		return nil
	}, opts...)
	slices.Sort(offsets)
	return offsets, err
}

// The reader stops at each batch for a while, in which commits are due. None may pass a record that is not handled.
func TestNoCommitPassesASmallBatchThatIsReadButNotBuffered(t *testing.T) {
	for _, codec := range smallBatchCodecs {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			const n = 40
			fl.writeSingly(codec, n)
			var mu sync.Mutex
			var handled, commits int64
			slowly := withProcessor(1, func(it *record.Iterator, batch []byte, o record.ReadOptions) error {
				time.Sleep(time.Second)
				return it.Reset(batch, o)
			})
			c := fl.member(slowly, consumer.UntilEnd(), consumer.OnCommit(func(e consumer.CommitEvent) {
				mu.Lock()
				defer mu.Unlock()
				commits++
				if at := e.Offsets[tp("orders", 0)].At; at > handled {
					t.Errorf("offset %d is committed after %d records", at, handled)
				}
			}))

			require.NoError(t, c.Run(t.Context(), func(context.Context, consumer.Record) error {
				time.Sleep(time.Second)
				mu.Lock()
				defer mu.Unlock()
				handled++
				return nil
			}, consumer.Concurrency(1)))
			require.EqualValues(t, n, handled)
			require.Greater(t, commits, int64(5))
			require.Equal(t, map[int32]int64{0: n}, fl.committed(0))
		})
	}
}

func TestACorruptSmallBatchComesAfterAllRecordsBeforeIt(t *testing.T) {
	for _, codec := range smallBatchCodecs {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			fl.writeSingly(codec, 40)
			damaging := withProcessor(1, func(it *record.Iterator, batch []byte, o record.ReadOptions) error {
				if h, _ := record.ParseHeader(batch); h.BaseOffset == 25 {
					time.Sleep(time.Second) // for the handlers
					batch = slices.Clone(batch)
					batch[len(batch)-1]++
				}
				return it.Reset(batch, o)
			})
			offsets, err := runOffsets(t, fl.member(damaging))
			var corrupt *consumer.CorruptError
			require.ErrorAs(t, err, &corrupt)
			require.Equal(t, []int64{25, 26}, []int64{corrupt.Offset, corrupt.Next})
			require.Len(t, offsets, 25)
			require.Equal(t, map[int32]int64{0: 25}, fl.committed(0))
		})
	}
}

func TestAbortedSmallBatchesBetweenCommittedOnesAreSkipped(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		var txs [2]*txn.Tx
		for i := range txs {
			s, err := txn.New(t.Context(), fl.cl, fmt.Sprint("writer-", i))
			require.NoError(t, err)
			defer s.Close()
			txs[i], err = s.Begin(t.Context())
			require.NoError(t, err)
		}
		var want []int64
		for i := range 30 {
			writer := i % 5 / 4
			ack, err := txs[writer].Send(t.Context(), single(i))
			require.NoError(t, err)
			if writer == 0 {
				want = append(want, ack.Offset)
			}
		}
		require.NoError(t, txs[0].Commit(t.Context()))
		require.NoError(t, txs[1].Abort(t.Context()))
		time.Sleep(time.Second) // for the markers

		offsets, err := runOffsets(t, fl.member(consumer.UntilEnd(), consumer.Isolation(consumer.ReadCommitted)))
		require.NoError(t, err)
		require.Equal(t, want, offsets)
	})
}

func TestSmallBatchesDoNotOverfillTheBuffer(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeSingly(producer.None, 100)
		c := fl.member()
		ctx := within(t, 5*time.Second)
		read := make(chan int64, 1)
		time.AfterFunc(4*time.Second, func() { read <- c.Client().Metrics().FetchedRecords })
		_ = c.Run(ctx, func(ctx context.Context, _ consumer.Record) error {
			<-ctx.Done()
			return ctx.Err()
		}, consumer.Buffer(10))
		require.EqualValues(t, 10, <-read)
	})
}

func TestARecordDoesNotWaitForTheInterceptorsOfLaterBatches(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeSingly(producer.None, 20)
		var mu sync.Mutex
		var order, want []string
		note := func(what string, offset int64) {
			mu.Lock()
			defer mu.Unlock()
			order = append(order, fmt.Sprint(what, offset))
		}
		for i := range 20 {
			want = append(want, fmt.Sprint("intercepted ", i), fmt.Sprint("handled ", i))
		}

		cl, err := client.New(client.Cluster(fl.k), client.OnBatch(func(client.BatchEvent) { time.Sleep(time.Millisecond) }))
		require.NoError(t, err)
		defer cl.Close()
		c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd(),
			consumer.Intercept(func(r *consumer.Record) { note("intercepted ", r.Offset) }))
		require.NoError(t, err)
		require.NoError(t, c.Run(t.Context(), func(_ context.Context, r consumer.Record) error {
			note("handled ", r.Offset)
			return nil
		}))
		require.Equal(t, want, order)
	})
}
