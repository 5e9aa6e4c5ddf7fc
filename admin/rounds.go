package admin

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// rounds calls ask about n things until none is left. After the first round it asks only about those whose error passes,
// with retry.backoff.ms in between, until ctx or default.api.timeout.ms ends. ask writes the result of each index of left to
// errs. The result holds the last error of each. If ctx has ended, nothing is asked.
func (a *Admin) rounds(ctx context.Context, n int, passes func(err error, round int) bool, ask func(ctx context.Context, left []int, errs []error)) []error {
	cfg := a.cl.Config()
	ctx, done := a.untilClosed(ctx)
	defer done()
	ctx, cancel := context.WithTimeoutCause(ctx, cfg.APITimeout, fmt.Errorf("%w within default.api.timeout.ms (%s)", client.ErrTimeout, cfg.APITimeout))
	defer cancel()
	backoff := machine.Backoff{First: cfg.RetryBackoff, Most: cfg.RetryBackoffMax}
	random := machine.NewRand(rand.Uint64())
	errs, left := make([]error, n), make([]int, n)
	for i := range left {
		left[i] = i
	}
	if ctx.Err() != nil {
		setAll(errs, left, fmt.Errorf("nothing was sent: %w", context.Cause(ctx)))
		return errs
	}
	for round := 1; len(left) > 0; round++ {
		before := slices.Clone(errs)
		ask(ctx, left, errs)
		over := ctx.Err() != nil
		left = slices.DeleteFunc(left, func(i int) bool {
			return errs[i] == nil || !passes(errs[i], round) && !(over && errors.Is(errs[i], context.Cause(ctx)))
		})
		if len(left) == 0 {
			break
		}
		if over {
			interrupted(context.Cause(ctx), left, errs, before)
			break
		}
		a.cl.RefreshMetadata() // the client's metadata may be old
		if !sleep(ctx, backoff.After(round, &random)) {
			interrupted(context.Cause(ctx), left, errs, errs)
			break
		}
	}
	return errs
}

// interrupted writes why the retries ended, with the error before.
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

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// throttled reports whether the broker's quota of changes is used up (KIP-599). The controller's other errors in a row are
// final, and the client has already retried those of the whole request.
func throttled(err error, _ int) bool {
	var row *Error
	return errors.As(err, &row) && row.Code == errcode.ThrottlingQuotaExceeded
}

// unknownRounds is the number of rounds in which a topic or partition may be unknown. A new one reaches all brokers within
// that time (0.7 s with Kafka's back-off).
const unknownRounds = 4

// passing reports whether a leader or a coordinator may answer differently later.
func passing(err error, round int) bool {
	if errors.Is(err, errcode.UnknownTopicOrPartition) && round >= unknownRounds || errors.Is(err, errAssignment) {
		return false
	}
	return client.Retriable(err)
}
