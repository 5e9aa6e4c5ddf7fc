package admin

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// rounds is the retry loop for a call with n rows. It calls send with the indexes of the rows that are left, and send
// writes their results to errs. Rows with a retriable error are left for the next round, after a back-off.
//
// It stops when no row is left, ctx ends or default.api.timeout.ms has passed, and returns the last error of each row.
// If ctx has already ended, nothing is sent.
func (a *Admin) rounds(ctx context.Context, n int, retriable func(err error, round int) bool,
	send func(ctx context.Context, left []int, errs []error)) []error {
	cfg := a.cl.Config()
	ctx, done := a.untilClosed(ctx)
	defer done()
	ctx, cancel := context.WithTimeoutCause(ctx, cfg.APITimeout, fmt.Errorf("%w within default.api.timeout.ms (%s)", client.ErrTimeout, cfg.APITimeout))
	defer cancel()
	delays := backoff.Exponential{First: cfg.RetryBackoff, Most: cfg.RetryBackoffMax}
	random := backoff.NewRand(rand.Uint64())
	errs, left := make([]error, n), make([]int, n)
	for i := range left {
		left[i] = i
	}
	if ctx.Err() != nil {
		setAll(errs, left, fmt.Errorf("nothing was sent: %w", context.Cause(ctx)))
		return errs
	}
	work := seam.Track(a.cl, client.Wait{Role: "request", Partition: -1})
	defer work.Moved()
	for round := 1; len(left) > 0; round++ {
		before := slices.Clone(errs)
		send(ctx, left, errs)
		over := ctx.Err() != nil
		left = slices.DeleteFunc(left, func(i int) bool {
			return errs[i] == nil || (!retriable(errs[i], round) && !(over && errors.Is(errs[i], context.Cause(ctx))))
		})
		if len(left) == 0 {
			break
		}
		if over {
			interrupted(context.Cause(ctx), left, errs, before)
			break
		}
		work.Waiting(errs[left[0]])
		a.cl.RefreshMetadata() // the client's metadata may be old
		if wait.Sleep(ctx, delays.After(round, &random)) != nil {
			interrupted(context.Cause(ctx), left, errs, errs)
			break
		}
	}
	return errs
}

// retry is rounds for a call with one result.
func (a *Admin) retry(ctx context.Context, retriable func(error, int) bool, send func(context.Context) error) error {
	errs := a.rounds(ctx, 1, retriable, func(ctx context.Context, _ []int, errs []error) { errs[0] = send(ctx) })
	return errs[0]
}

// maxSideBySide is how many requests one call of sideBySide has in flight.
const maxSideBySide = 128

// sideBySide calls f for 0 to n-1 concurrently, and waits for all calls. Their requests then share round trips, also on
// one connection. Half of a connection's queue is left to other callers.
func (a *Admin) sideBySide(n int, f func(i int)) {
	slots := make(chan struct{}, min(maxSideBySide, max(a.cl.Config().MaxQueued/2, 1)))
	var wg sync.WaitGroup
	for i := range n {
		slots <- struct{}{}
		wg.Go(func() { // ends with its requests
			defer func() { <-slots }()
			f(i)
		})
	}
	wg.Wait()
}

// together runs steps that do not depend on each other, side by side.
func (a *Admin) together(steps ...func()) { a.sideBySide(len(steps), func(i int) { steps[i]() }) }

// interrupted sets the errors of the remaining rows to cause, together with the error of their last complete attempt.
func interrupted(cause error, left []int, errs, before []error) {
	for _, i := range left {
		switch {
		case before[i] != nil && !errors.Is(before[i], cause):
			errs[i] = fmt.Errorf("%w; the last attempt said: %w", cause, before[i])
		case !errors.Is(errs[i], cause):
			errs[i] = fmt.Errorf("%w; the last attempt said: %w", cause, errs[i])
		}
	}
}

// throttled reports whether a row exceeded the controller mutation quota (KIP-599). The controller's other row errors
// are final, and the client has already retried errors of the whole request.
func throttled(err error, _ int) bool {
	var row *Error
	return errors.As(err, &row) && row.Code == errcode.ThrottlingQuotaExceeded
}

// unknownRounds is how many rounds an unknown topic or partition is retried. That gives a new one time to reach all
// brokers: 0.7 s with the default back-off.
const unknownRounds = 4

// transient reports whether a request to a leader or a coordinator may succeed later.
func transient(err error, round int) bool {
	if (errors.Is(err, errcode.UnknownTopicOrPartition) && round >= unknownRounds) || errors.Is(err, errAssignment) {
		return false
	}
	return client.Retriable(err)
}
