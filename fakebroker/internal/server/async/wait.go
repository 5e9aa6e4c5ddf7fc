package async

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/purgatory"
)

// forever is the timeout of an operation that only its context ends.
const forever = 1 << 62 * time.Nanosecond

// ErrClosed is returned by a wait that ends because the broker is closed.
var ErrClosed = errors.New("broker is closed")

// Until waits in a purgatory until try returns true. It returns ErrClosed if the purgatory closes, and the cause of ctx
// if that ends or has ended.
func Until[K comparable](ctx context.Context, in purgatory.Purgatory[K], try func() bool, keys ...K) error {
	op := &purgatory.Operation{Try: try}
	o, err := Wait(ctx, func(done func(purgatory.Outcome)) {
		op.Done = done
		in.Watch(op, forever, keys...)
	})
	switch {
	case err != nil:
		in.Cancel(op)
		return err
	case o == purgatory.Closed:
		return ErrClosed
	}
	return nil
}

// Wait calls start and waits for the value that start passes to done. If ctx ends first, it returns the cause, and the
// operation may still take effect. If ctx has already ended, start is not called.
func Wait[T any](ctx context.Context, start func(done func(T))) (result T, err error) {
	if err := context.Cause(ctx); err != nil {
		return result, err
	}
	results := make(chan T, 1)
	start(func(a T) { results <- a })
	select {
	case result = <-results:
		return result, nil
	case <-ctx.Done():
		return result, context.Cause(ctx)
	}
}
