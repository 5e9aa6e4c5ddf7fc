// Package closing divides the time of a consumer's Shutdown between its handlers and its last requests.
package closing

import (
	"context"
	"time"
)

type graceKey struct{}

// WithGrace returns a ctx for Shutdown that gives the handlers exactly so long.
func WithGrace(ctx context.Context, grace time.Duration) context.Context {
	return context.WithValue(ctx, graceKey{}, grace)
}

// Grace returns the time of WithGrace, if ctx has one.
func Grace(ctx context.Context) (time.Duration, bool) {
	grace, ok := ctx.Value(graceKey{}).(time.Duration)
	return grace, ok
}
