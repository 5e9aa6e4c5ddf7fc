package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// RecordError says that a record could not be processed, and was not written to a dead-letter topic. [Consumer.Run]
// returns this error. The record is not committed.
type RecordError struct {
	Record   Record
	Attempts int
	Err      error // the handler's error, or the error from writing to the dead-letter topic
}

// Error returns a message that identifies the record, but never includes its content.
func (e *RecordError) Error() string {
	text := fmt.Sprintf("consumer: %s offset %d failed in %d attempts and is not committed: %v",
		e.Record.TopicPartition(), e.Record.Offset, e.Attempts, e.Err)
	if errors.Is(e.Err, errWritingLetter) || errors.Is(e.Err, errNoReturn) {
		return text
	}
	return text + "; hint: set consumer.DeadLetter to move such records to a topic and continue"
}

// errWritingLetter is in the Err of a RecordError whose dead letter or retry record could not be written.
var errWritingLetter = errors.New("writing it")

// Unwrap returns Err.
func (e *RecordError) Unwrap() error { return e.Err }

// Permanent marks a handler's error as one that no retry can fix, for example because the record is invalid (a poison
// pill). [Consumer.Run] writes the record to the [DeadLetter] topic without a retry. If there is no dead-letter topic,
// Run returns a [*RecordError], or rejects the record in a share group.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return retry.Permanent{Err: err}
}

// IsPermanent reports whether err is marked with [Permanent], and not with [Unavailable].
func IsPermanent(err error) bool { return retry.Classify(err).Permanent }

// Unavailable marks an error of a handler or decoder to say that another system, such as a database, is down. The
// record is not at fault, so the call does not count as an attempt, and never sends the record to the dead-letter
// topic.
//
// [Consumer.Run] then stops starting handler calls. To find out when the other system is back, Run keeps retrying a
// single failed record, with a backoff from 100 ms to 10 s. When such a retry no longer returns Unavailable, Run
// resumes all processing. The client logs a warning when the outage has lasted for 15 s, and then once a minute.
//
// Do not use Unavailable for an error that a single record or key can cause: that record would block all other records,
// perhaps forever. For a rate limit, use [Busy].
func Unavailable(err error) error {
	if err == nil {
		return nil
	}
	return retry.Down{Err: err}
}

// Busy marks a handler's error to say that another system is up but has no spare capacity, like HTTP status 429. The
// call does not count as an attempt, and never sends the record to the dead-letter topic. [Consumer.Run] pauses the
// worker that made the call, and its other workers continue. Run thus slows down to the rate that the other system
// accepts, and [Concurrency] is only an upper limit.
//
// A worker pauses for the delay given with [RetryAfter], or for at least 100 ms. Run may end a pause early to find out
// whether the other system accepts calls again. Neither a shutdown nor a rebalance waits for a pause to end.
//
// Use Busy for a limit that all records share. For a limit on one tenant, use RetryAfter without Busy, because many
// records that keep returning Busy slow down all other records.
//
// Busy works with Run, [Consumer.RunBatches] and txn.Session.Transform. Pipes (such as txn.Session.Pipe) and stream
// applications have no workers, and treat Busy as [Unavailable]. [IsUnavailable] reports true for an error marked with
// Busy.
func Busy(err error) error {
	if err == nil {
		return nil
	}
	return retry.Busy{Err: err}
}

// IsBusy reports whether err is marked with [Busy]. It is for middleware, and for unit tests of handlers.
func IsBusy(err error) bool { return retry.Classify(err).Busy }

// IsUnavailable reports whether err means that another system is down. That is the case if any error in its chain has a
// method "Unavailable() bool" that returns true. The errors that [Unavailable] and [Busy] return have this method, and
// your own error types may implement it. If such an error is also marked with [Permanent], that mark is ignored.
func IsUnavailable(err error) bool { return retry.IsDown(err) }

// RetryAfter marks a handler's error with the delay before the next attempt, as HTTP's Retry-After header does. A
// nonzero delay overrides both [RetryBackoff] and the delay of a [RetryTopic]. If the delay is longer than
// [RetryBackoffMax] and Run has retry topics, the record skips its remaining [Attempts] in memory and waits in a retry
// topic.
//
// Combined with [Unavailable], the delay sets how long all records wait before Run tries the other system again.
// Combined with [Busy], it sets how long the worker pauses.
func RetryAfter(err error, delay time.Duration) error {
	if err == nil {
		return nil
	}
	return retry.Later{Err: err, Delay: delay}
}

// RetryDelay returns the delay that [RetryAfter] has attached to err. It is zero if there is none, or if err is
// permanent. It is for unit tests of handlers.
func RetryDelay(err error) time.Duration { return retry.Classify(err).Delay }

// ErrNotTried marks a record in a [BatchErrors] that the handler has skipped, for example because an earlier record
// with the same key has failed. The record is delivered again, and the call does not count as an attempt for it.
// However, if the handler marks every record of the batch with ErrNotTried, the call counts as a failed attempt for all
// of them.
var ErrNotTried = retry.ErrNotTried

// BatchErrors is the error that a handler of [Consumer.RunBatches] returns to report which records have failed. Its
// keys are indexes into the batch, as the handler received it. All other records count as processed, so an empty
// BatchErrors means success. Each error may be [ErrNotTried], or may be marked with [Permanent], [RetryAfter], [Busy]
// or [Unavailable].
//
// If the handler needs the records in another order, it should sort a copy of the slice. If it sorts the slice itself,
// an index is ambiguous: it may mean the record that was there before sorting, or the one that is there now. Both
// records are then delivered again, each in a separate call, and no attempt is counted. If the handler has both sorted
// and filtered the slice, all records of the batch are delivered again, each in a separate call.
//
// A handler of txn.Session.TransformBatches that sorts a copy must still return its output in the order of the original
// batch.
type BatchErrors map[int]error

// Error returns a message with the number of errors and the first error.
func (b BatchErrors) Error() string {
	failed := slices.DeleteFunc(slices.Sorted(maps.Keys(b)), func(i int) bool { return b[i] == nil })
	if len(failed) == 0 {
		return "no record of the batch failed"
	}
	first := failed[0]
	return fmt.Sprintf("%d records of the batch failed, first the one at index %d: %v", len(failed), first, b[first])
}

type attemptKey struct{}

// Attempt returns the number of the current attempt, starting at 1. Pass the handler's ctx. For a batch, it is the
// highest attempt number among the batch's records. Attempts from retry topics are included. The count restarts when
// the partition moves to another member, unless [SetAside] has stored the record's count with the committed offset.
//
// In a share group, the count starts at the record's delivery count. Run retries a record without releasing it,
// and those retries count too.
func Attempt(ctx context.Context) int {
	n, _ := ctx.Value(attemptKey{}).(int)
	return max(n, 1)
}

// WithAttempt returns a ctx for which [Attempt] returns n. It is for unit tests of handlers.
func WithAttempt(ctx context.Context, n int) context.Context {
	return context.WithValue(ctx, attemptKey{}, n)
}

// withAttempt is WithAttempt for a ctx that has no attempt yet. It does not allocate for the first attempt.
func withAttempt(ctx context.Context, n int) context.Context {
	if n <= 1 {
		return ctx
	}
	return WithAttempt(ctx, n)
}
