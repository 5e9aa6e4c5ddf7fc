package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/ottla-kafka/ottla/consumer/internal/decoding"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// Typed is a Consumer that decodes keys and values. All methods of the Consumer work on it too. [NewTyped] creates one.
type Typed[K, V any] struct {
	*Consumer
	key   Decoder[K]
	value Decoder[V]
	ahead *decoding.Ahead
}

// TypedRecord is a [Record] with its key and value decoded. The original bytes are available in Raw, where you can
// distinguish null from empty.
type TypedRecord[K, V any] struct {
	Raw   Record
	Key   K
	Value V
}

// NewTyped returns a [Typed] that reads from c:
//
//	orders := consumer.NewTyped(c, consumer.String, consumer.JSON[Order])
//	err := orders.Run(ctx, func(ctx context.Context, r consumer.TypedRecord[string, Order]) error {
//		return ship(ctx, r.Value)
//	})
func NewTyped[K, V any](c *Consumer, key Decoder[K], value Decoder[V]) *Typed[K, V] {
	return &Typed[K, V]{c, key, value, &decoding.Ahead{}}
}

// Run is like [Consumer.Run], but with decoded records. A record that cannot be decoded is not retried: it goes to the
// dead-letter topic. Without one, Run returns a [*RecordError]. If the decoder reports an outage (see [Unavailable]),
// Run waits until it is over. If a record's schema does not fit K or V, its partition waits until you deploy a
// corrected program. The other partitions continue.
func (t *Typed[K, V]) Run(ctx context.Context, handle func(context.Context, TypedRecord[K, V]) error, opts ...RunOption) error {
	if handle == nil {
		return t.Consumer.Run(ctx, nil, opts...)
	}
	return t.Consumer.Run(ctx, t.decoding(handle), opts...)
}

// decoding returns a handler of Run that decodes each record for handle.
func (t *Typed[K, V]) decoding(handle func(context.Context, TypedRecord[K, V]) error) Handler {
	return func(ctx context.Context, r Record) error {
		typed, err := t.decode(r)
		if err != nil {
			return Permanent(err) // Unavailable takes precedence over Permanent
		}
		return handle(ctx, typed)
	}
}

// RunBatches is like [Consumer.RunBatches], but with decoded records. A record that cannot be decoded is treated as in
// [Typed.Run], and handle gets the batch without it.
func (t *Typed[K, V]) RunBatches(ctx context.Context, handle func(context.Context, []TypedRecord[K, V]) error, opts ...RunOption) error {
	if handle == nil {
		return t.Consumer.RunBatches(ctx, nil, opts...)
	}
	return t.Consumer.RunBatches(ctx, func(ctx context.Context, batch []Record) error {
		typed, failed, err := decoding.Batch(batch, t.decode)
		if err != nil {
			return err
		} else if failed != nil {
			return BatchErrors(failed)
		}
		err = handle(ctx, typed)
		if errors.As(err, new(BatchErrors)) {
			for i := range typed { // Run must see whether handle has reordered the records
				batch[i] = typed[i].Raw
			}
		}
		return err
	}, opts...)
}

// DecodeError says which record could not be decoded. If [Typed.Records] yields a DecodeError, you can continue
// the loop with the next record.
type DecodeError struct {
	Record Record
	Part   string // "key" or "value"
	Err    error
}

// Error returns a message that identifies the record and whether its key or value failed. It never includes the
// record's content.
func (e *DecodeError) Error() string {
	return fmt.Sprintf("%s-%d offset %d: decoding the %s: %v", e.Record.Topic, e.Record.Partition, e.Record.Offset, e.Part, e.Err)
}

// Unwrap returns the decoder's error.
func (e *DecodeError) Unwrap() error { return e.Err }

// Records yields decoded records. It yields the same errors as [Consumer.Records]. For a record that cannot be decoded,
// it yields a [*DecodeError], and the record's bytes are in Raw. While a decoder reports an outage (see [Unavailable]),
// the loop waits and tries the record again. If a record's schema does not fit K or V, its partition waits until you
// deploy a corrected program. The other partitions continue.
func (t *Typed[K, V]) Records(ctx context.Context) iter.Seq2[TypedRecord[K, V], error] {
	return func(yield func(TypedRecord[K, V], error) bool) {
		if t.shares() && t.cfg.Group.AcknowledgementMode != "explicit" {
			t.yieldTypedShared(ctx, yield)
			return
		}
		for r, err := range t.Consumer.Records(ctx) {
			if err != nil {
				if !yield(TypedRecord[K, V]{Raw: r}, err) {
					return
				}
				continue
			}
			// After an outage the partition was rewound, so the record comes again.
			typed, err := t.decodeWaiting(ctx, r, false)
			if !IsUnavailable(err) && !yield(typed, err) {
				return
			}
		}
	}
}

// yieldTypedShared is Records in a share group.
func (t *Typed[K, V]) yieldTypedShared(ctx context.Context, yield func(TypedRecord[K, V], error) bool) {
	err := t.yieldShared(ctx, func(r Record) (more bool, misfit error) {
		typed, err := t.decode(r)
		for IsUnavailable(err) && !retry.IsMisfit(err) { // requesting the next record would accept this one
			if ctx.Err() != nil || t.closing.Load() {
				yield(TypedRecord[K, V]{}, cmp.Or(context.Cause(ctx), ErrClosed))
				return false, nil
			}
			typed, err = t.decodeWaiting(ctx, r, false)
		}
		if retry.IsMisfit(err) {
			return true, err
		}
		return yield(typed, err), nil
	})
	if err != nil {
		yield(TypedRecord[K, V]{}, err)
	}
}

// Decode decodes one record, for example one from a [Batch] or from [Consumer.Poll]. The error is a [*DecodeError].
//
// If a decoder reports an outage (see [Unavailable]), Decode retries for about 10 s. It then returns the error, and
// moves the partition's position back to the record. Your loop can therefore continue without losing it: the record and
// those after it are not committed, and are delivered again. If the record's schema does not fit K or V, Decode returns
// the error and moves the position back immediately, without retrying.
//
// In a share group, the position cannot move back, so call [Delivery.Renew] after either error and decode the record
// again. Do not release the record, because each release uses up one of its few deliveries. In a handler of [Typed.Run]
// or of a pipe (such as txn.Session.Pipe), Decode does not retry. Return its error from the handler.
func (t *Typed[K, V]) Decode(r Record) (TypedRecord[K, V], error) {
	return t.decodeWaiting(context.Background(), r, true)
}

// decodeWaiting implements Decode, and stops waiting when ctx ends. anyCaller means that the caller may be a handler of
// Run or Pipe, which must not wait.
func (t *Typed[K, V]) decodeWaiting(ctx context.Context, r Record, anyCaller bool) (out TypedRecord[K, V], err error) {
	again := false
	if t.rewinds.some.Load() {
		again, err = t.checkRewound(&r)
		if err != nil {
			return TypedRecord[K, V]{Raw: r}, err
		}
	}

	out, err = t.decode(r)
	switch down := err != nil && IsUnavailable(err); {
	case !down && again: // another record may not need the system that was down
		t.retrier.EndOutage()
	case down && !(anyCaller && t.retrier.Attached()):
		err = t.awaitDecoder(ctx, r, err, func() (err error) {
			out, err = t.decode(r)
			return err
		})
	}
	return out, err
}

// decode calls the decoders once.
func (t *Typed[K, V]) decode(r Record) (TypedRecord[K, V], error) {
	out := TypedRecord[K, V]{Raw: r}
	var err error
	out.Key, err = t.key(r.Topic, r.Headers, r.Key)
	if err != nil {
		decoding.Look(t.life, t.ahead, t.cl, t.failure(r.Topic, true, err), t.key)
		return out, &DecodeError{r, "key", err}
	}
	out.Value, err = t.value(r.Topic, r.Headers, r.Value)
	if err != nil {
		decoding.Look(t.life, t.ahead, t.cl, t.failure(r.Topic, false, err), t.value)
		return out, &DecodeError{r, "value", err}
	}
	return out, nil
}

func (t *Typed[K, V]) failure(topic string, key bool, err error) decoding.Failure {
	f := decoding.Failure{Topic: topic, Key: key, Err: err}
	if len(t.cfg.Interceptors) > 0 {
		f.Intercept = forSamples(t.intercept)
	}
	return f
}
