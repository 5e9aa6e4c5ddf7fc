package consumer

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/ottla-kafka/ottla/client/seam"
)

// RecoverPanics turns a panic in a handler, a decoder or a middleware into an ordinary error, and logs the stack trace.
// [Consumer.Run] retries the record, and gives it up by the rule of [DeadLetter], as any other failed record. A pipe
// (such as txn.Session.Pipe) without a dead-letter topic stops, as it does after any ordinary error. Without this
// option, a record that causes a panic crashes every process that reads it.
//
// The option applies to the same calls as [HandlerTimeout]. It cannot recover a panic in a goroutine that the handler
// has started.
func RecoverPanics() Option { return func(c *Config) { c.recoverPanics = true } }

// recovering returns the middleware of RecoverPanics, for records or for batches.
func recovering[T any](c *Consumer, first func(T) recordID) func(call[T]) call[T] {
	return func(next call[T]) call[T] {
		return func(ctx context.Context, records T) (err error) {
			defer func() {
				if v := recover(); v != nil {
					err = c.reportPanic(v, first(records))
				}
			}()
			return next(ctx, records)
		}
	}
}

// reportPanic runs in a deferred call, where the stack still has the frames of the panic. The error does not wrap the
// panic's value, which could be a Permanent one.
func (c *Consumer) reportPanic(value any, r recordID) error {
	function := panickedIn()
	seam.Warn(c.cl, 1, "kafka consumer: a handler has panicked", "in", function, "group", c.cfg.groupName(),
		"topic", r.Topic, "partition", r.Partition, "offset", r.offset, "panic", fmt.Sprint(value), "stack", string(debug.Stack()))
	return fmt.Errorf("panic in %s: %v", function, value)
}

// panickedIn returns the function that has panicked. The log limits its lines for each, so one bug hides no other.
func panickedIn() string {
	var callers [32]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for panicked := false; ; {
		frame, more := frames.Next()
		ofRuntime := strings.HasPrefix(frame.Function, "runtime.") || strings.HasPrefix(frame.Function, "internal/runtime/")
		if !more || (panicked && !ofRuntime) {
			return frame.Function
		}
		panicked = panicked || frame.Function == "runtime.gopanic"
	}
}
