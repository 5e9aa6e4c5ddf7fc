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

// RecordError says that a record could not be processed, and that no dead-letter topic has it. Run ends with it. The
// record is not committed.
type RecordError struct {
	Record   Record
	Attempts int
	Err      error // of the handler, or of writing the dead letter
}

// Error names the record, never its content.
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

// Permanent marks a handler's error as one that no retry can fix, as for a poison pill. The record goes to the
// dead-letter topic (DLQ) at once.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return retry.Permanent{Err: err}
}

// IsPermanent reports whether err is marked with Permanent, and not with Unavailable.
func IsPermanent(err error) bool { return retry.Classify(err).Permanent }

// Unavailable marks an error of a handler or decoder that means "the other system is down". The record is not at fault,
// so the call counts as no attempt and leads to no dead letter.
//
// Run then starts no more handlers. It probes with a record that has failed, with a backoff from 100 ms to 10 s. When a
// probe no longer reports the outage, Run continues. It logs a warning after 15 s, and then once a minute.
//
// Do not use it for an error that one record or one key can cause: that would stop all others, perhaps for ever. For a
// rate limit, use [Busy].
func Unavailable(err error) error {
	if err == nil {
		return nil
	}
	return retry.Down{Err: err}
}

// Busy marks an error of a handler that means "the other system works, but is full", as HTTP's 429 does. The call
// counts as no attempt and leads to no dead letter. Its worker rests, and the other workers continue. So Run makes as
// many calls as that system takes, and [Concurrency] is only a ceiling.
//
// A rest lasts at least for the delay of [RetryAfter], or for 100 ms. The workers return one at a time, and up to a
// second apart while calls keep being refused. If all rest, one tries another record after a minute. If later calls are
// accepted, a rest ends after 10 s. The refused record gets its next call when a worker returns, or as soon as a later
// call has succeeded. A stop or a rebalance waits for no rest.
//
// Use Busy for a limit that all records share. A record that later ones keep passing waits by itself and rests no
// worker, but many such records slow the others down. For the limit of one tenant, use RetryAfter alone.
//
// Busy serves Run, RunBatches and txn.Session.Transform. Pipes and streams have no workers, and treat it as
// [Unavailable]. [IsUnavailable] is true for it.
func Busy(err error) error {
	if err == nil {
		return nil
	}
	return retry.Busy{Err: err}
}

// IsBusy reports whether err is marked with [Busy]. It is for middleware, and for unit tests of handlers.
func IsBusy(err error) bool { return retry.Classify(err).Busy }

// IsUnavailable reports whether err means that another system is down. That is so if any error in its chain has a
// method "Unavailable() bool" that returns true. The errors of Unavailable and Busy have it, and your own types may.
// It wins over Permanent.
func IsUnavailable(err error) bool { return retry.IsDown(err) }

// RetryAfter marks an error of a handler with the delay before the next attempt, as HTTP's Retry-After does. The delay
// replaces RetryBackoff and that of a RetryTopic, unless it is zero. If it is longer than RetryBackoffMax, the record
// waits in a RetryTopic, if there is one.
//
// Together with Unavailable it sets when the next probe is, so all records wait. Together with Busy it sets how long
// the worker rests.
func RetryAfter(err error, delay time.Duration) error {
	if err == nil {
		return nil
	}
	return retry.Later{Err: err, Delay: delay}
}

// RetryDelay returns the delay that RetryAfter has given to err. It is zero if there is none, or if err is permanent.
// It is for unit tests of handlers.
func RetryDelay(err error) time.Duration { return retry.Classify(err).Delay }

// ErrNotTried marks a record in a BatchErrors that the handler has left out, for example because an earlier record with
// its key has failed. The record comes again, and no attempt is counted. A call that tries no record at all has failed.
var ErrNotTried = retry.ErrNotTried

// BatchErrors is the error with which a handler of RunBatches says which records have failed, by their index in the
// batch as the handler got it. All other records are done. So an empty BatchErrors is a success. Each error may be
// ErrNotTried, or marked with Permanent, RetryAfter, Busy or Unavailable.
//
// If the handler has sorted the slice, an index may mean the record that was there before, or the one that is there
// now. Then both come again, each in a call of its own, and no attempt is counted. If it has filtered the slice too,
// all do. Sort a copy to avoid that. The lists of txn.Session.TransformBatches then keep the order of the batch itself.
type BatchErrors map[int]error

// Error returns the number of errors, and the first one.
func (b BatchErrors) Error() string {
	failed := slices.DeleteFunc(slices.Sorted(maps.Keys(b)), func(i int) bool { return b[i] == nil })
	if len(failed) == 0 {
		return "no record of the batch failed"
	}
	first := failed[0]
	return fmt.Sprintf("%d records of the batch failed, first the one at index %d: %v", len(failed), first, b[first])
}

type attemptKey struct{}

// Attempt returns the number of the current attempt, starting at 1. Pass the handler's ctx. For a batch it is the
// highest of its records. The count continues through retry topics. It begins again when a partition changes its owner,
// except for records that [SetAside] has committed in its list. In a share group it is the delivery count.
func Attempt(ctx context.Context) int {
	n, _ := ctx.Value(attemptKey{}).(int)
	return max(n, 1)
}

// WithAttempt returns a ctx for which Attempt is n. It is for unit tests of handlers.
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
