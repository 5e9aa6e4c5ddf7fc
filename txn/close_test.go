package txn_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
)

// closings are the ways in which a program ends a session. None has a context of its own: those of the program have ended.
var closings = map[string]func(*client.Client, *txn.Session) error{
	"session, then client": func(cl *client.Client, s *txn.Session) error { return errors.Join(s.Close(), cl.Close()) },
	"client, then session": func(cl *client.Client, s *txn.Session) error { return errors.Join(cl.Close(), s.Close()) },
	"client alone":         func(cl *client.Client, _ *txn.Session) error { return cl.Close() },
	"twice":                func(_ *client.Client, s *txn.Session) error { return errors.Join(s.Close(), s.Close()) },
	"from two goroutines": func(cl *client.Client, s *txn.Session) error {
		errs := make([]error, 2)
		var both sync.WaitGroup
		both.Go(func() { errs[0] = s.Close() })
		both.Go(func() { errs[1] = cl.Close() })
		both.Wait()
		return errors.Join(errs...)
	},
}

// Each way to close aborts an open transaction, so that readers need not wait for its timeout, and waits for a commit under way.
func TestCloseEndsTheTransaction(t *testing.T) {
	for name, closing := range closings {
		for state, want := range map[string][]string{"idle": nil, "open": nil, "committing": {"x"}} {
			t.Run(name+"/"+state, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					fakebroker.CheckLeaks(t)
					k, reader := cluster(t, 2)
					cl := connect(t, k)
					life, end := context.WithCancel(t.Context())
					s, err := txn.New(life, cl, "tx")
					require.NoError(t, err)
					if state != "idle" {
						tx, err := s.Begin(life)
						require.NoError(t, err)
						submit(t, tx, "orders", "x")
						require.NoError(t, tx.Flush(life))
						if state == "committing" {
							k.Inject(fault.On(wire.KeyEndTxn).Delay(time.Second).Times(1))
							brief, cancel := context.WithTimeout(life, 100*time.Millisecond)
							defer cancel()
							require.Equal(t, txn.OutcomeUnknown, txn.Class(tx.Commit(brief)))
						}
					}
					end()
					began := time.Now()
					require.NoError(t, closing(cl, s))
					require.Less(t, time.Since(began), 2*time.Second)
					require.Equal(t, "Closed", s.State())
					require.Equal(t, want, committed(t, reader, "orders"))
				})
			})
		}
	}
}

// When no broker responds, Close takes CloseTimeout, and says what happens to the transaction.
func TestCloseWithoutABroker(t *testing.T) {
	for name, closing := range closings {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k, _ := cluster(t, 2)
				cl := connect(t, k, client.CloseTimeout(5*time.Second))
				s, err := txn.New(t.Context(), cl, "tx")
				require.NoError(t, err)
				tx, err := s.Begin(t.Context())
				require.NoError(t, err)
				submit(t, tx, "orders", "x")
				require.NoError(t, tx.Flush(t.Context()))
				k.Inject(fault.Any().Hang())
				began := time.Now()
				err = closing(cl, s)
				require.LessOrEqual(t, time.Since(began), 5*time.Second)
				require.Equal(t, txn.Abortable, txn.Class(err))
				require.ErrorContains(t, err, "aborts after transaction.timeout.ms (1m0s)")
			})
		})
	}
}

// The shortest limit of several calls counts for all.
func TestShutdownInAHurry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, cl := cluster(t, 2)
		s, err := txn.New(t.Context(), cl, "tx")
		require.NoError(t, err)
		tx, err := s.Begin(t.Context())
		require.NoError(t, err)
		submit(t, tx, "orders", "x")
		require.NoError(t, tx.Flush(t.Context()))
		k.Inject(fault.Any().Hang())
		began := time.Now()
		first := make(chan error, 1)
		go func() { first <- s.Close() }()
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err = s.Shutdown(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, err, <-first)
		require.Equal(t, 2*time.Second, time.Since(began))
		s.Abandon()
	})
}

// A consumer whose offsets belong to the transaction does not hold up a client that is closed.
func TestCloseWithAConsumerInTheTransaction(t *testing.T) {
	inPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.write(3)
		w := p.reader("consumer")
		s, err := txn.New(t.Context(), w.cl, "tx")
		require.NoError(t, err)
		_, err = s.Consume(w.c)
		require.NoError(t, err)
		rs, err := w.c.Poll(t.Context(), 0)
		require.NoError(t, err)
		require.NotEmpty(t, rs)
		tx, err := s.Begin(t.Context())
		require.NoError(t, err)
		submit(t, tx, "out", "x")
		began := time.Now()
		require.NoError(t, w.cl.Close())
		require.Less(t, time.Since(began), time.Second)
		require.Empty(t, committed(t, p.cl, "out"))
	})
}

// inputs are the two ways in which a consumer with a group.id gets its partitions.
var inputs = map[string]consumer.Option{"group": consumer.Topics("in"), "assigned": consumer.Assign("in", 0)}

func newInput(t *testing.T, s *txn.Session, input consumer.Option) *consumer.Consumer {
	c, err := consumer.New(s.Client(), consumer.Group("readers"), input, consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted))
	require.NoError(t, err)
	return c
}

// beginWithRecords gives the session a new consumer, and begins a transaction with its first records.
func beginWithRecords(t *testing.T, s *txn.Session, input consumer.Option) (c *consumer.Consumer, stop func(), tx *txn.Tx) {
	c = newInput(t, s, input)
	stop, err := s.Consume(c)
	require.NoError(t, err)
	records, err := c.Poll(t.Context(), 0)
	require.NoError(t, err)
	require.NotEmpty(t, records)
	tx, err = s.Begin(t.Context())
	require.NoError(t, err)
	return c, stop, tx
}

// An abandoned session leaves its offsets pending until the transaction times out. A Pipe that waits for them ends with the
// consumer. Committed also works with a closed consumer, so it waits on.
func TestClosingTheConsumerEndsTheWaitForPendingOffsets(t *testing.T) {
	for name, input := range inputs {
		t.Run(name, func(t *testing.T) {
			inPlant(t, 2, 1, func(t *testing.T, p *plant) {
				p.write(3)
				s := open(t, p.cl, "tx")
				c, stop, tx := beginWithRecords(t, s, input)
				p.k.Inject(fault.On(wire.KeyEndTxn).Hang().Times(1))
				require.Equal(t, txn.OutcomeUnknown, txn.Class(<-commitInBackground(t, tx, time.Second)))
				stop()
				piped, asked := make(chan error, 1), make(chan error, 1)
				go func() {
					piped <- s.Pipe(t.Context(), c, func(context.Context, *txn.Tx, consumer.Record) error { return nil })
				}()
				synctest.Wait()
				s.Abandon()
				go func() {
					_, err := c.Committed(t.Context())
					asked <- err
				}()
				time.Sleep(time.Second)

				ended, cancel := context.WithCancel(t.Context())
				cancel()
				began := time.Now()
				_ = c.Shutdown(ended) // it may report that it had no time to leave
				require.ErrorIs(t, <-piped, txn.ErrClosed)
				require.Less(t, time.Since(began), time.Second)
				open(t, p.cl, "tx") // aborts the transaction
				require.NoError(t, <-asked)
			})
		})
	}
}

// A closed consumer cannot seek back, so its position may be beyond records that were never processed. No transaction
// may commit it.
func TestNoTransactionCommitsForAClosedConsumer(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	endings := map[string]func(*consumer.Consumer){
		"Abandon":  (*consumer.Consumer).Abandon,
		"Close":    func(c *consumer.Consumer) { _ = c.Close() },
		"Shutdown": func(c *consumer.Consumer) { _ = c.Shutdown(ended) },
	}
	programs := map[string]func(t *testing.T, s *txn.Session, input consumer.Option, end func(*consumer.Consumer)) *consumer.Consumer{
		"abort after a Seek": func(t *testing.T, s *txn.Session, input consumer.Option, end func(*consumer.Consumer)) *consumer.Consumer {
			c, _, tx := beginWithRecords(t, s, input)
			require.NoError(t, c.SeekToBeginning())
			end(c)
			began := time.Now()
			require.NoError(t, tx.Abort(t.Context()))
			require.Less(t, time.Since(began), time.Second, "nobody looks up the target of the Seek")
			return c
		},
		"commit": func(t *testing.T, s *txn.Session, input consumer.Option, end func(*consumer.Consumer)) *consumer.Consumer {
			c, _, tx := beginWithRecords(t, s, input)
			end(c)
			require.Equal(t, txn.Abortable, txn.Class(tx.Commit(t.Context())))
			require.NoError(t, tx.Abort(t.Context()))
			return c
		},
		"Pipe after Run": func(t *testing.T, s *txn.Session, input consumer.Option, end func(*consumer.Consumer)) *consumer.Consumer {
			c := newInput(t, s, input)
			time.AfterFunc(10*time.Second, func() { end(c) })
			_ = c.Run(t.Context(), func(ctx context.Context, _ consumer.Record) error {
				<-ctx.Done()
				return ctx.Err()
			})
			time.Sleep(time.Minute)
			require.Error(t, s.Pipe(t.Context(), c, func(context.Context, *txn.Tx, consumer.Record) error { return nil }))
			return c
		},
	}
	for name, input := range inputs {
		for how, end := range endings {
			for what, program := range programs {
				t.Run(name+"/"+how+"/"+what, func(t *testing.T) {
					inPlant(t, 2, 1, func(t *testing.T, p *plant) {
						p.write(3)
						s := open(t, p.cl, "tx")
						c := program(t, s, input, end)
						require.NoError(t, s.Do(t.Context(), func(_ context.Context, tx *txn.Tx) error {
							submit(t, tx, "out", "other work")
							return nil
						}))
						in := consumer.TopicPartition{Topic: "in"}
						offsets, err := c.Committed(t.Context(), in)
						require.NoError(t, err)
						require.Zero(t, offsets[in].At)
					})
				})
			}
		}
	}
}

// A session that is still being made ends with its client.
func TestCloseWhileTheSessionIsMade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, _ := cluster(t, 2)
		cl := connect(t, k)
		k.Inject(fault.On(wire.KeyInitProducerId).Hang())
		failed := make(chan error, 1)
		go func() {
			_, err := txn.New(context.Background(), cl, "tx")
			failed <- err
		}()
		time.Sleep(time.Second)
		began := time.Now()
		require.NoError(t, cl.Close())
		require.ErrorIs(t, <-failed, client.ErrClosed)
		require.Less(t, time.Since(began), time.Second)
	})
}

// The outputs of records that were polled before would be committed without their offsets.
func TestConsumeRefusesAClosedConsumer(t *testing.T) {
	for name, input := range inputs {
		t.Run(name, func(t *testing.T) {
			inPlant(t, 2, 1, func(t *testing.T, p *plant) {
				p.write(3)
				s := open(t, p.cl, "tx")
				c := newInput(t, s, input)
				_, err := c.Poll(t.Context(), 0)
				require.NoError(t, err)
				c.Abandon()
				_, err = s.Consume(c)
				require.ErrorIs(t, err, consumer.ErrClosed)
			})
		})
	}
}

// Records were polled before Consume, and their partition has gone since. Their outputs must not be committed alone.
func TestRecordsThatWereLostBeforeConsumeAbortOnce(t *testing.T) {
	for name, input := range inputs {
		t.Run(name, func(t *testing.T) {
			inPlant(t, 2, 1, func(t *testing.T, p *plant) {
				p.write(3)
				s := open(t, p.cl, "tx")
				c := newInput(t, s, input)
				_, err := c.Poll(t.Context(), 0)
				require.NoError(t, err)
				if name == "assigned" {
					require.NoError(t, c.Remove(consumer.TopicPartition{Topic: "in"}))
				}
				time.Sleep(6 * time.Minute) // beyond the drain, and max.poll.interval.ms
				write := func(value string) error {
					stop, err := s.Consume(c)
					require.NoError(t, err)
					defer stop()
					return s.Do(t.Context(), func(_ context.Context, tx *txn.Tx) error {
						submit(t, tx, "out", value)
						return nil
					})
				}
				require.Equal(t, txn.Abortable, txn.Class(write("of the lost records")))
				require.NoError(t, write("other work"))
				require.Equal(t, []string{"other work"}, committed(t, p.cl, "out"))
			})
		})
	}
}
