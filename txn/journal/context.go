package journal

import (
	"context"
	"slices"

	"github.com/ottla-kafka/ottla/producer"
)

// ContextSaver is an optional method of an interceptor that you pass with [Producer]. The interceptor's OnSend runs in
// the sender, which may be another process, so it does not get the caller's context. The interceptor of
// otelkafka.Producer implements ContextSaver.
type ContextSaver interface {
	// SaveContext runs for each record before it is stored in the database. It gets the ctx of Do, Add or Commit, or
	// that of Pipe's handler. It may add headers to r, which is a copy of the caller's record.
	SaveContext(ctx context.Context, r *producer.Record)
}

// savers are the interceptors that implement ContextSaver, in their order.
type savers []ContextSaver

func saversOf(interceptors []producer.Interceptor) (all savers) {
	for _, in := range interceptors {
		if s, ok := in.(ContextSaver); ok {
			all = append(all, s)
		}
	}
	return all
}

// save returns the record with what the interceptors keep of ctx.
func (all savers) save(ctx context.Context, r producer.Record) producer.Record {
	if len(all) == 0 {
		return r
	}
	saved := r // only this copy escapes to the heap
	saved.Headers = slices.Clone(r.Headers)
	for _, s := range all {
		s.SaveContext(ctx, &saved)
	}
	return saved
}
