package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/closing"
)

// GracePeriod makes [Consumer.Run] or [Consumer.RunBatches] stop gracefully when ctx is canceled. Typically, ctx comes
// from signal.NotifyContext or from an errgroup. Handler calls that are running when ctx is canceled get up to d to
// finish, and are then canceled too. Run then commits the finished records and closes the consumer. It returns nil
// unless something has failed.
//
// A record whose call was canceled is delivered again. Later records of its partition may also be delivered again,
// unless you use [SetAside]. With [UntilEnd], stopping before the end of the log returns an error that wraps the cause
// of ctx.
//
// Run returns at most 5 s after the grace period, even if Kafka is down or a handler ignores its ctx. In those cases,
// Run's error says what was not committed. If [DrainTimeout] is shorter than d, the handlers get only DrainTimeout to
// finish. A member with an [InstanceID] stays in its group, unless you call [Consumer.Leave] afterwards.
//
// A program with GracePeriod(20*time.Second) and client.CloseTimeout(4*time.Second) exits within the 30 s that
// Kubernetes allows by default.
func GracePeriod(d time.Duration) RunOption {
	return func(o *RunOptions) { o.grace, o.graceful = d, true }
}

// afterGrace is the least time for the last commit, and for leaving the group.
const afterGrace = 5 * time.Second

var errRunExited = errors.New("consumer: Run: an interceptor has ended its goroutine without returning")

// runGracefully runs a plan until ctx ends, and then closes the consumer. The plan has a goroutine of its own, because
// it waits for all handlers, also for one that never returns.
func (c *Consumer) runGracefully(ctx context.Context, p plan) error {
	ended := make(chan error, 1)
	go func() { // ends with the consumer, or with the last handler
		err := errRunExited
		defer func() { ended <- err }()
		err = c.source.run(context.WithoutCancel(ctx), p)
	}()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}

	limit := p.run.grace + afterGrace
	late := fmt.Errorf("the stop has taken %s more than its GracePeriod of %s: %w", afterGrace, p.run.grace, context.DeadlineExceeded)
	deadline, cancel := context.WithTimeoutCause(context.Background(), limit, late)
	defer cancel()
	lost := c.Shutdown(closing.WithGrace(deadline, p.run.grace))
	c.staticStays.Store(c.cfg.joins() && c.cfg.Group.InstanceID != "")
	select {
	case err := <-ended:
		if c.cfg.UntilEnd && errors.Is(err, ErrClosed) { // a job that has not done all its work must not exit with 0
			err = errors.Join(err, fmt.Errorf("consumer: stopped before the end of the log: %w", context.Cause(ctx)))
		}
		return errors.Join(failuresOf(err, lost), lost)
	case <-deadline.Done():
	}
	if lost == nil {
		return fmt.Errorf("consumer: a handler has not returned: %w", late)
	}
	return lost
}

// failuresOf returns the parts of Run's error that are neither due to Close, nor in the error of Close already.
func failuresOf(err, ofClose error) error {
	if err == ErrClosed || (err != nil && errors.Is(ofClose, err)) {
		return nil
	}
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok || !errors.Is(err, ErrClosed) {
		return err
	}

	var failures []error
	for _, part := range joined.Unwrap() {
		failures = append(failures, failuresOf(part, ofClose))
	}
	return errors.Join(failures...)
}
