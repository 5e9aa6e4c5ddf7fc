package txn

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/consumer"
)

// PipeTyped is like [Session.Pipe], but with decoded records. To write Go values too, pass tx to [producer.NewTyped]:
//
//	orders := consumer.NewTyped(c, consumer.String, consumer.JSON[Order])
//	err := txn.PipeTyped(ctx, s, orders, func(ctx context.Context, tx *txn.Tx, r consumer.TypedRecord[string, Order]) error {
//		return producer.NewTyped(tx, "invoices", producer.String, producer.JSON[Invoice]).Submit(ctx, r.Key, bill(r.Value), nil)
//	}, txn.DeadLetter("orders-dead"))
//
// A record that cannot be decoded goes to the dead-letter topic, without aborting the transaction. Without
// [DeadLetter], PipeTyped returns a [*HandlerError] that wraps the [*consumer.DecodeError]. If the decoder reports an
// outage, PipeTyped waits until the outage is over. If a record's schema is incompatible with your Go type, that
// record's partition waits, while the other partitions continue.
func PipeTyped[K, V any](ctx context.Context, s *Session, c *consumer.Typed[K, V],
	handle func(ctx context.Context, tx *Tx, r consumer.TypedRecord[K, V]) error, opts ...PipeOption) error {
	switch {
	case c == nil:
		return s.fail("PipeTyped", Abortable, errors.New("the consumer is nil"))
	case handle == nil:
		return s.fail("PipeTyped", Abortable, errors.New("the handler is nil"))
	}
	return s.Pipe(ctx, c.Consumer, func(ctx context.Context, tx *Tx, r consumer.Record) error {
		typed, err := c.Decode(r)
		if err != nil {
			return undecoded{consumer.Permanent(err)}
		}
		return handle(ctx, tx, typed)
	}, opts...)
}

// undecoded marks a decoding error. The handler did not run, so no abort is needed.
type undecoded struct{ error }

func (u undecoded) Unwrap() error { return u.error }
