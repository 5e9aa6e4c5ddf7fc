//go:build explore

package crowd

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

func startSession(l *life) []subject {
	cl, own := l.client()
	c := l.input(cl)
	s, err := txn.New(context.Background(), cl, newID(), txn.Producer(l.producerOptions()...),
		txn.TransformCommitEvery(2*time.Millisecond))
	l.must(err)
	l.closesInAnyOrder(c.Close, s.Close)
	makes(l, func() groupmember.Generation { return oneOf(c.Generation(), groupmember.Generation{ID: -1}) })
	makes(l, func() consumer.TopicPartition { // SendOffsets would retry an unknown one for a minute
		return consumer.TopicPartition{Topic: "a", Partition: oneOf[int32](0, 1)}
	})
	var tx latest[*txn.Tx]
	return []subject{own, sessionCalls(c, &tx).on(s), txCalls.onLatest(&tx), {calls: inputCalls.on(c).calls}}
}

func startWriter(l *life) []subject {
	cl, own := l.client()
	w, err := txn.NewWriter(cl, "crowd", txn.Producer(l.producerOptions()...))
	l.must(err)
	l.atEnd(w.Close)
	return []subject{own, writerCalls.on(w)}
}

// writerCalls leave the ledger alone, which would count the records of aborted transactions.
var writerCalls = table[*txn.Writer]{
	closers: "Close Shutdown",
	calls: map[string]func(*life, *txn.Writer) error{
		"Send": func(l *life, w *txn.Writer) error {
			records := l.output()
			err := w.Send(l.ctx(), records...)
			for _, r := range records {
				clear(r.Value) // the race detector sees it if the writer still reads the record
			}
			return err
		},
	},
}

// input returns a consumer for a pipe. It reads uncommitted records, because other lives abandon their transactions.
func (l *life) input(cl *client.Client) *consumer.Consumer {
	c, err := consumer.New(cl, consumer.Group(newID()), oneOf(consumer.Topics("a"), consumer.Assign("a", 0, 1)),
		consumer.From(consumer.Earliest), consumer.MaxWait(5*time.Millisecond))
	l.must(err)
	return c
}

// inputCalls disturb the consumer of a pipe.
var inputCalls = table[*consumer.Consumer]{plain: "Health Pause Resume SeekToBeginning", closers: "Close"}

func sessionCalls(c *consumer.Consumer, tx *latest[*txn.Tx]) table[*txn.Session] {
	// work shares its transaction with the other callers, which may even end it.
	work := func(l *life, ctx context.Context, t *txn.Tx) error {
		tx.set(t)
		if err := rareFailure(); err != nil {
			return err
		}
		return l.submit(func(r producer.Record, done func(producer.Ack, error)) error { return t.Submit(ctx, r, done) })
	}
	pipeOptions := func() []txn.PipeOption {
		return append(someOf(txn.CommitRecords(3), txn.DeadLetter(deadTopic)), txn.CommitEvery(2*time.Millisecond))
	}
	return table[*txn.Session]{
		plain:   "Client Config ID Partitions Producer State Warm",
		closers: "Abandon Close Shutdown",
		calls: map[string]func(*life, *txn.Session) error{
			"Begin": func(l *life, s *txn.Session) error {
				t, err := s.Begin(l.ctx())
				if err == nil {
					tx.set(t)
				}
				return err
			},
			"Do": func(l *life, s *txn.Session) error {
				return s.Do(l.ctx(), func(ctx context.Context, t *txn.Tx) error { return work(l, ctx, t) })
			},
			"Consume": func(l *life, s *txn.Session) error {
				stop, err := s.Consume(c)
				if err != nil {
					return err
				}
				defer stop()
				_, err = c.Poll(l.briefCtx(), 5)
				return err
			},
			"Pipe": func(l *life, s *txn.Session) error {
				return s.Pipe(l.ctx(), c, func(ctx context.Context, t *txn.Tx, _ consumer.Record) error {
					return work(l, ctx, t)
				}, pipeOptions()...)
			},
			"PipeBatches": func(l *life, s *txn.Session) error {
				return s.PipeBatches(l.ctx(), c, func(ctx context.Context, t *txn.Tx, _ []consumer.Record) error {
					return work(l, ctx, t)
				}, pipeOptions()...)
			},
			"Transform": func(l *life, s *txn.Session) error {
				return s.Transform(l.ctx(), c, func(context.Context, consumer.Record) ([]producer.Record, error) {
					return l.output(), rareFailure()
				}, runOptions()...)
			},
			"TransformBatches": func(l *life, s *txn.Session) error {
				return s.TransformBatches(l.ctx(), c, func(_ context.Context, batch []consumer.Record) ([][]producer.Record, error) {
					lists := make([][]producer.Record, len(batch))
					for i := range lists {
						lists[i] = l.output()
					}
					return lists, rareFailure()
				}, batchOptions()...)
			},
		},
	}
}

// output returns the records of one call of a transform.
func (l *life) output() []producer.Record {
	return someOf(l.record(), l.record())
}

func rareFailure() error {
	if oneIn(30) {
		return oneOf(errHandler, consumer.Permanent(errHandler))
	}
	return nil
}

var txCalls = table[*txn.Tx]{
	plain: "Abort Commit Committed Context Err Flush SendOffsets",
	calls: map[string]func(*life, *txn.Tx) error{
		"Send": func(l *life, tx *txn.Tx) error {
			r := l.record()
			_, err := tx.Send(l.ctx(), r)
			return l.result(r, err)
		},
		"SendAll": func(l *life, tx *txn.Tx) error {
			_, err := tx.SendAll(l.ctx(), l.records)
			return err
		},
		"Submit": func(l *life, tx *txn.Tx) error {
			return l.submit(func(r producer.Record, done func(producer.Ack, error)) error {
				return tx.Submit(l.ctx(), r, done)
			})
		},
	},
}
