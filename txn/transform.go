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
// and records with the same key are processed in order. Retries and errors work as in Run, and Transform accepts most
// of Run's options.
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
// One short transaction then commits the output with the offsets; see [TransformCommitEvery]. A record that keeps
// failing therefore holds back the output of later records in its partition, until it moves to a retry topic or the
// dead-letter topic. The writes to those topics are part of the transaction too. With [consumer.SetAside], output waits
// only for earlier records with the same key. A crash or a rebalance can repeat a call, but the output of only one call
// is committed.
//
// If handle returns an error, any records that it returns along with the error are discarded. handle must not modify
// the keys, values or headers of records that it has returned. A middleware must call the handler with the ctx that it
// was given, or with a context derived from that.
//
// If the producer or a broker rejects an output record for its size or its content, the input record fails as if handle
// had returned [consumer.Permanent]. A wrong topic config can make a broker reject all output, so a broker's rejections
// count toward [consumer.DeadLettersPerMinute]. If you have set a dead-letter topic but not that limit, Transform
// returns an error when a topic has rejected the output of ten input records in a row.
//
// Uncommitted output is buffered in memory, up to buffer.memory of the session's producer. With a [client.MemoryBudget],
// all Transform calls on the client also share a limit of a quarter of that budget. When the buffer is full,
// handler calls that are already running still add their output, so these limits can be exceeded. Each partition may
// use only part of the buffer, so a stuck record does not stop the other partitions.
//
// The consumer needs a group. With [consumer.Assign], a process that takes over
// a partition must use the same transactional id as the partition's former owner. Without group membership, only the
// transactional id can fence the former owner.
//
// While Transform runs, [consumer.Consumer.Commit] and the consumer's other commit methods fail, and ManualCommit is
// ignored. The session rejects other transactions with [ErrOpen]. Transform returns an error if you set
// RunOptions.Producer.
//
// Transform waits while Kafka is unreachable or an output topic is missing. It returns for the same reasons as Run. It
// also returns if the session has ended (an error of class [Fenced]), or is not authorized to write to a topic. Before
// it returns, Transform tries to commit the finished records. If that fails, the consumer goes back to the committed
// offsets, so nothing is lost.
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
// handle returns one list of output records for each record of the batch. Use a nil list for a record without output.
// If the number of lists differs from the number of records, TransformBatches returns an error. handle must return a
// list for every record even when it returns [consumer.BatchErrors], although the lists of the failed records are
// ignored. With any other error, handle need not return lists.
//
// handle may sort the batch in place. List i then belongs to the record that is at index i when handle returns. If
// handle sorts in place and returns BatchErrors, the indexes of the errors are ambiguous, so the records that they
// could refer to are delivered again. If handle sorts a copy of the batch instead, it must return the lists in the
// order of the original batch. Otherwise the output is attributed to the wrong records.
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
