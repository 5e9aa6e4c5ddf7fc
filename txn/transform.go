package txn

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/consumer"
	intake "github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/producer"
)

// Transform reads records, passes each to handle, and writes the records that handle returns, exactly once. It is
// [consumer.Consumer.Run] whose commits are transactions: calls run at the same time, in the order of each key, and the
// options, retries and errors are those of Run.
//
//	err := s.Transform(ctx, c, func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
//		invoice, err := billing.Price(ctx, r.Value) // may take a millisecond, or minutes
//		if err != nil {
//			return nil, err
//		}
//		return []producer.Record{{Topic: "invoices", Key: r.Key, Value: invoice}}, nil
//	}, consumer.Concurrency(64), consumer.DeadLetter("orders-dead"))
//
// handle runs outside any transaction. Its output waits in memory until all earlier records of its partition are done.
// One short transaction then commits the output with the offsets; see [TransformCommitEvery]. So a record that keeps
// failing holds back the output of its partition, until it moves to a retry topic or the dead-letter topic. Those records
// are part of the transaction too. A crash or a rebalance can repeat a call, but never its output.
//
// A call that returns an error has no output. If the producer would reject one of its records, such as one that is too
// large, the call fails as with [consumer.Permanent]. handle must not change bytes that it has returned. Middleware must
// pass on its ctx, or one that derives from it.
//
// Waiting output takes up to buffer.memory of the session's producer, or a quarter of client.MemoryBudget if that is
// less. The calls that are running may exceed that. No partition takes the whole room, so a stuck record stops no other.
//
// The consumer needs a group and should read read_committed. With Assign, only the transactional id fences, so each owner
// of a partition must use the same id. Meanwhile the consumer's own commits fail, ManualCommit is ignored, and the session
// refuses other transactions with ErrOpen. Transform refuses SetAside and RunOptions.Producer.
//
// Transform waits while Kafka is away or an output topic is missing. It returns when Run would, when the session has
// ended (an error of class Fenced), and when the broker rejects output for good. It first commits what is done, if it
// can. Otherwise the consumer goes back to the committed offsets, so nothing is lost.
func (s *Session) Transform(ctx context.Context, c *consumer.Consumer,
	handle func(ctx context.Context, r consumer.Record) ([]producer.Record, error), opts ...consumer.RunOption) error {
	if handle == nil {
		return s.fail("Transform", Abortable, errors.New("the handler is nil"))
	}
	t, err := s.beginTransform(ctx, "Transform", c)
	if err != nil {
		return err
	}
	defer t.end()
	return intake.Transform(ctx, c, t, handle, opts...)
}

// TransformBatches is Transform for handlers that process many records at once, for example with one query to a database.
// Its batches, options and errors are those of [consumer.Consumer.RunBatches].
//
// handle returns one list for each record of the batch, and nil for a record without output. It may sort the batch: list
// i belongs to the record that is at index i when handle returns. With [consumer.BatchErrors], all lists are still
// required, and those of the failed records are ignored. Any other number of lists ends TransformBatches with an error.
//
// BatchErrors for a sorted batch costs further calls. If handle sorts a copy instead, its lists must keep the order of
// batch, or they count for the wrong records.
func (s *Session) TransformBatches(ctx context.Context, c *consumer.Consumer,
	handle func(ctx context.Context, batch []consumer.Record) ([][]producer.Record, error), opts ...consumer.RunOption) error {
	if handle == nil {
		return s.fail("TransformBatches", Abortable, errors.New("the handler is nil"))
	}
	t, err := s.beginTransform(ctx, "TransformBatches", c)
	if err != nil {
		return err
	}
	defer t.end()
	return intake.Transform(ctx, c, t, handle, opts...)
}

// TransformTyped is Session.Transform with decoded records. To return Go values, too, encode them with
// [producer.Typed.Record], which needs no producer:
//
//	orders := consumer.NewTyped(c, consumer.String, consumer.JSON[Order])
//	invoices := producer.NewTyped(nil, "invoices", producer.String, producer.JSON[Invoice])
//	err := txn.TransformTyped(ctx, s, orders, func(ctx context.Context, r consumer.TypedRecord[string, Order]) ([]producer.Record, error) {
//		invoice, err := invoices.Record(r.Key, bill(r.Value))
//		return []producer.Record{invoice}, err
//	}, consumer.DeadLetter("orders-dead"))
//
// A record that cannot be decoded is treated as in [consumer.Typed.Run].
func TransformTyped[K, V any](ctx context.Context, s *Session, c *consumer.Typed[K, V],
	handle func(ctx context.Context, r consumer.TypedRecord[K, V]) ([]producer.Record, error), opts ...consumer.RunOption) error {
	switch {
	case c == nil:
		return s.fail("TransformTyped", Abortable, errors.New("the consumer is nil"))
	case handle == nil:
		return s.fail("TransformTyped", Abortable, errors.New("the handler is nil"))
	}
	return s.Transform(ctx, c.Consumer, func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
		typed, err := c.Decode(r)
		if err != nil {
			return nil, consumer.Permanent(err) // Unavailable takes precedence over Permanent
		}
		return handle(ctx, typed)
	}, opts...)
}
