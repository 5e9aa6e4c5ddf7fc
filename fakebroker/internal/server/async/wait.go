package async

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/purgatory"
)

// forever is the wait of operations that ctx ends.
const forever = 1 << 62 * time.Nanosecond

// ErrClosed is returned by waits that the broker's end cut short.
var ErrClosed = errors.New("broker is closed")

// Until waits in a purgatory until try says so, or ctx ends; a ctx that has ended already waits for nothing.
func Until[K comparable](ctx context.Context, in *purgatory.Purgatory[K], try func() bool, keys ...K) error {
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

// Wait asks and returns the answer, or at ctx's end its cause; what was asked for may still happen then. With a ctx that has
// ended already nothing is asked.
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
