package consumer_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// The tests of this file are about consumers that do not set Isolation.

// openTransaction writes ten records to "orders" in a transaction, and leaves it open.
func (fl *fleet) openTransaction() *txn.Tx {
	ctx := fl.t.Context()
	s, err := txn.New(ctx, fl.cl, "open")
	require.NoError(fl.t, err)
	tx, err := s.Begin(ctx)
	require.NoError(fl.t, err)
	for range 10 {
		require.NoError(fl.t, tx.Submit(ctx, producer.Record{Topic: "orders", Value: []byte("open")}, nil))
	}
	require.NoError(fl.t, tx.Flush(ctx))
	return tx
}

func TestAbortedRecordsReachNoHandler(t *testing.T) {
	for want, option := range map[int]consumer.Option{5: nil, 15: consumer.Isolation(consumer.ReadUncommitted)} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			require.NoError(t, fl.openTransaction().Abort(t.Context()))
			write(t, fl.cl, "orders", 0, 5)
			n, err := waysToTheEnd["Run"](t.Context(), fl.member(consumer.UntilEnd(), option))
			require.NoError(t, err)
			require.Equal(t, want, n)
		})
	}
}

// waysToTheEnd read until the loop ends, and return the number of records.
var waysToTheEnd = map[string]func(context.Context, *consumer.Consumer) (int, error){
	"Records": func(ctx context.Context, c *consumer.Consumer) (n int, _ error) {
		for _, err := range c.Records(ctx) {
			if err != nil {
				return n, err
			}
			n++
		}
		return n, nil
	},
	"Poll": func(ctx context.Context, c *consumer.Consumer) (n int, _ error) {
		for {
			records, err := c.Poll(ctx, 0)
			if err == io.EOF {
				return n, nil
			}
			if err != nil {
				return n, err
			}
			n += len(records)
		}
	},
	"Deliveries": func(ctx context.Context, c *consumer.Consumer) (n int, _ error) {
		for d, err := range c.Deliveries(ctx) {
			if err != nil {
				return n, err
			}
			n++
			d.Accept()
		}
		return n, nil
	},
	"Run": func(ctx context.Context, c *consumer.Consumer) (n int, err error) {
		err = c.Run(ctx, func(context.Context, consumer.Record) error {
			n++
			return nil
		}, consumer.Concurrency(1))
		return n, err
	},
	"Serve": func(ctx context.Context, c *consumer.Consumer) (n int, err error) {
		err = c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
			for _, err := range claim.Records(ctx) {
				if err == nil {
					n++
				}
			}
			return nil
		})
		return n, err
	},
}

func TestUntilEndWaitsForAnOpenTransactionAndNamesIt(t *testing.T) {
	for name, read := range waysToTheEnd {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 5)
				tx := fl.openTransaction()
				write(t, fl.cl, "orders", 5, 1000)

				c, _, w := fl.watched(consumer.UntilEnd())
				n, err := read(within(t, 40*time.Second), c)
				require.Equal(t, 5, n)
				require.ErrorIs(t, err, context.DeadlineExceeded)
				require.ErrorContains(t, err, "an open transaction blocks orders-0 at offset 5")
				require.NotEmpty(t, w.Lines("an open transaction blocks orders-0 at offset 5"), w.String())

				time.AfterFunc(5*time.Second, func() { _ = tx.Abort(t.Context()) })
				n, err = read(within(t, time.Minute), c)
				require.NoError(t, err)
				require.Equal(t, 1000, n)
			})
		})
	}
}

func TestOnlyAnExplicitReadCommittedEndsAtAnOpenTransaction(t *testing.T) {
	for name, c := range map[string]struct {
		option consumer.Option
		end    int64
	}{
		"default":  {nil, 1015},
		"option":   {consumer.Isolation(consumer.ReadCommitted), 5},
		"property": {consumer.Properties(map[string]string{"isolation.level": "read_committed"}), 5},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 5)
				fl.openTransaction()
				time.Sleep(time.Second)
				later, first := time.Now(), tp("orders", 0)
				write(t, fl.cl, "orders", 5, 1000)

				member := fl.member(consumer.UntilEnd(), c.option)
				ends, err := member.EndOffsets(t.Context(), first)
				require.NoError(t, err)
				require.Equal(t, c.end, ends[first])
				found, err := member.OffsetsForTimes(t.Context(), map[consumer.TopicPartition]time.Time{first: later})
				require.NoError(t, err)
				require.Equal(t, c.end > 5, len(found) == 1)

				n, err := waysToTheEnd["Records"](within(t, 10*time.Second), member)
				require.Equal(t, 5, n)
				require.Equal(t, c.end == 5, err == nil, err)
				lag, err := member.Lag(t.Context())
				require.NoError(t, err)
				require.Equal(t, c.end-5, lag[first])
			})
		})
	}
}
