package journal

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// Workers take turns on the input, and each one ends in the middle: its offsets are not committed, or its handler fails.
func TestPipeHandlesEachRecordOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const records = 40
		s := newShop(t)
		p, err := producer.New(s.cl)
		require.NoError(t, err)
		for i := range records { // only a key keeps the output of two workers in order
			r := producer.Record{Topic: "input", Key: []byte("k"), Value: fmt.Append(nil, i)}
			require.NoError(t, p.Submit(t.Context(), r.To(0), nil))
		}
		require.NoError(t, p.Flush(t.Context()))
		unlucky := errors.New("unlucky")
		for worker, failed := 0, true; failed; worker++ {
			cl, err := client.New(client.Cluster(s.k), client.Jitter(1), client.Logger(nil))
			require.NoError(t, err)
			c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("input"), consumer.From(consumer.Earliest), consumer.UntilEnd())
			require.NoError(t, err)
			j := s.open()
			err = j.Pipe(t.Context(), c, func(_ context.Context, tx *Tx, r consumer.Record) error {
				if n, _ := strconv.Atoi(string(r.Value)); n == 10*worker+5 {
					return unlucky
				}
				return tx.Submit(r.Forward("orders"))
			})
			var at *txn.HandlerError
			if failed = errors.As(err, &at); failed {
				require.ErrorIs(t, err, unlucky)
				require.Equal(t, int64(10*worker+5), at.Offset)
			} else {
				require.NoError(t, err)
			}
			if worker%2 == 0 {
				j.abandon()
				gone, cancel := context.WithCancel(t.Context())
				cancel()
				_ = c.Shutdown(gone) // nothing is committed
			}
			_ = c.Close()
			_ = j.Close()
			require.NoError(t, cl.Close())
			time.Sleep(time.Minute) // until the group has noticed
		}
		j := s.open() // sends what is left
		defer j.abandon()
		time.Sleep(testLease)
		require.Zero(t, s.rows())
		s.requireInOrder(0, records-1)
	})
}

func TestAPipeThatWaitsGivesItsPartitionUpAndLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		p, err := producer.New(s.cl)
		require.NoError(t, err)
		for i := range 3 {
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "input", Value: fmt.Append(nil, i)}, nil))
		}
		require.NoError(t, p.Close())
		j := s.open()
		defer j.abandon()
		start := func(failure error) (*consumer.Consumer, chan error) {
			c, err := consumer.New(s.cl, consumer.Group("g"), consumer.Topics("input"), consumer.From(consumer.Earliest))
			require.NoError(t, err)
			ended := make(chan error, 1)
			go func() {
				ended <- j.Pipe(t.Context(), c, func(_ context.Context, tx *Tx, r consumer.Record) error {
					if r.Offset == 1 && failure != nil {
						return failure
					}
					return tx.Submit(r.Forward("orders"))
				})
			}()
			time.Sleep(20 * time.Second)
			return c, ended
		}
		down := errors.New("down")
		for _, failure := range []error{consumer.Unavailable(down), consumer.RetryAfter(down, time.Hour), nil} {
			c, ended := start(failure)
			require.Equal(t, consumer.IsUnavailable(failure), c.Health().Outage > 0)
			require.Equal(t, consumer.IsUnavailable(failure), c.Health().Stuck > 0, "a wait of RetryAfter is not stuck")
			began := time.Now()
			require.NoError(t, c.Close())
			require.ErrorIs(t, <-ended, consumer.ErrClosed)
			require.Less(t, time.Since(began), time.Second)
		}
		s.requireInOrder(0, 2)
	})
}
