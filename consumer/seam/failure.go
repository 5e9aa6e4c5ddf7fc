package seam

import (
	"context"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/producer"
)

// Failure is an error of a handler with its marks: consumer.Permanent, RetryAfter and Unavailable.
type Failure = retry.Failure

// Outage says when a system that is down is asked again.
type Outage = retry.Outage

// Classify reads the marks of an error. If it is a consumer.BatchErrors, each has one Failure for each of the n records of the batch.
// The error says that an index is out of range.
func Classify(failure error, n int) (whole Failure, each []Failure, err error) {
	each, err = retry.Split[consumer.BatchErrors](failure, n)
	return retry.Classify(failure), each, err
}

// WithAttempt returns a ctx for which consumer.Attempt is n.
func WithAttempt(ctx context.Context, n int) context.Context { return hooks.WithAttempt(ctx, n) }

// DeadLetter is the record that consumer.Run would write to a dead-letter topic.
func DeadLetter(r consumer.Record, topic, group string, attempts int, cause error) producer.Record {
	return hooks.Letter(&r, topic, group, attempts, cause)
}

// Rest tells the consumer that its reader waits on purpose, which is no stall. The error is ErrClosed when the consumer is closed.
func Rest(c *consumer.Consumer) error { return hooks.Rest(c) }
