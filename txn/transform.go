package txn

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/consumer"
	intake "github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/producer"
)

// Transform reads records, passes each to handle, and writes the records that handle returns, exactly once. It works
// like [consumer.Consumer.Run], but commits offsets and output in one transaction. Several calls run at the same time,
// and records with the same key are processed in order. Options, retries and errors are the same as for Run.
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
// failing holds back the output of its partition, until it moves to a retry topic or the dead-letter topic. The writes
// to those topics are part of the transaction too. With [consumer.SetAside], output waits only for earlier records with the
// same key. A crash or a rebalance can repeat a call, but never duplicates its output.
//
// A call that returns an error has no output. handle must not change bytes that it has returned. Middleware must pass on
// its ctx, or a context derived from it.
//
// If the producer or a broker rejects an output record for its size or its content, the call fails as with
// [consumer.Permanent]. A wrong topic config can make a broker reject all output, so its rejections count against
// [consumer.DeadLettersPerMinute]. Without that limit, Transform returns an error when a topic has rejected the output of
// ten records and accepted none in between.
//
// Waiting output takes up to buffer.memory of the session's producer, or a quarter of [client.MemoryBudget] if that is
// less. The calls that are running may exceed that limit. No partition may use all of this memory, so a stuck record
// does not stop the other partitions.
//
// The consumer needs a group and should use [consumer.ReadCommitted]. With [consumer.Assign], only the transactional id
// can fence a partition's former owner, so every owner of a partition must use the same id. While Transform runs, the
// consumer's own commits fail, ManualCommit is ignored, and the session rejects other transactions with [ErrOpen].
// Transform rejects RunOptions.Producer.
//
// Transform waits while Kafka is unreachable or an output topic is missing. It returns when Run would, when the session
// has ended (an error of class [Fenced]), and when the session may not write to a topic. It first commits the finished
// records, if it can. Otherwise the consumer goes back to the committed offsets, so nothing is lost.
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

// TransformBatches is like [Session.Transform], but for handlers that process many records at once, for example with
// one query to a database. Its batches, options and errors are the same as for [consumer.Consumer.RunBatches].
//
// handle returns one list of output records for each record of the batch, and nil for a record without output. It may
// sort the batch: list i belongs to the record that is at index i when handle returns. With [consumer.BatchErrors], all
// lists are still required, and those of the failed records are ignored. Any other number of lists ends
// TransformBatches with an error.
//
// Returning BatchErrors for a batch that handle has sorted causes extra calls. If handle sorts a copy instead, its
// lists must keep the order of the original batch. Otherwise they are attributed to the wrong records.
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

// TransformTyped is like [Session.Transform], but with decoded records. To return Go values too, encode them with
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
