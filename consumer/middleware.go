package consumer

import (
	"context"
	"slices"
	"time"
)

// Handler processes one record. It is the type of the function that you pass to [Consumer.Run].
type Handler = func(ctx context.Context, r Record) error

// Middleware wraps a handler, for example with a tracing span. The module client/otelkafka has middleware for
// OpenTelemetry.
type Middleware func(next Handler) Handler

// Use adds middleware. It wraps each call of the handlers of [Consumer.Run], txn.Session.Transform and Pipe, including
// each retry. The first middleware is the outermost. For loops and [Consumer.Serve], see [Consumer.Wrap]. For batches,
// see [Config.BatchMiddleware].
func Use(list ...Middleware) Option {
	return func(c *Config) { c.Middleware = append(c.Middleware, list...) }
}

// Wrap returns handle wrapped in the consumer's middleware. Call the result for each record in a loop, a worker pool or
// [Consumer.Serve]. The consumer then sees the handler's errors, so if processing gets stuck, the client's warnings and
// metrics include the last one. [Consumer.Run] wraps its handler automatically.
func (c *Consumer) Wrap(handle Handler) Handler {
	handle = c.wrap(handle)
	return func(ctx context.Context, r Record) error {
		err := handle(ctx, r)
		if err != nil && !c.retrier.Attached() { // a pipe notes its errors itself
			c.retrier.NoteError(err)
		}
		return err
	}
}

func (c *Consumer) wrap(handle Handler) Handler {
	for _, m := range slices.Backward(c.cfg.Middleware) {
		handle = m(handle)
	}
	return handle
}

// A call is a handler of records or of batches.
type call[T any] = func(context.Context, T) error

// addOwnMiddleware puts HandlerTimeout and RecoverPanics into the Config, where pipes find them too.
func (c *Consumer) addOwnMiddleware() {
	c.cfg.Middleware = withOwn(c, c.cfg.Middleware, func(r Record) recordID { return idOf(&r) })
	c.cfg.BatchMiddleware = withOwn(c, c.cfg.BatchMiddleware, func(batch []Record) recordID {
		if len(batch) == 0 { // a middleware may have left none
			return recordID{}
		}
		return idOf(&batch[0])
	})
}

// withOwn returns a list of middleware with the consumer's own around it. Panics are also recovered inside it, so that
// a span or a metric sees a handler's panic as an error.
func withOwn[T any, M ~func(call[T]) call[T]](c *Consumer, list []M, first func(T) recordID) []M {
	if c.cfg.recoverPanics && len(list) > 0 {
		list = append(slices.Clip(list), recovering(c, first))
	}
	if c.cfg.handlerTimeout > 0 {
		list = slices.Concat([]M{limiting(c, first)}, list)
	}
	if c.cfg.recoverPanics {
		list = slices.Concat([]M{recovering(c, first)}, list)
	}
	return list
}

// CommitEvent is the result of a commit, after all its retries.
type CommitEvent struct {
	Offsets map[TopicPartition]Offset // do not change or keep it
	Began   time.Time
	Err     error // nil if all offsets were committed
}

// OnCommit adds a function that is called with the result of each commit of the consumer, including automatic commits.
// It must not block or call the consumer. It is not called for offsets that a transaction commits.
func OnCommit(f func(CommitEvent)) Option {
	return func(c *Config) { c.OnCommit = append(c.OnCommit, f) }
}
