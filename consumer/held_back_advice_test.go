package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

const holdsBack = "one record holds a partition back"

func alwaysFails(context.Context) error { return errWrite }

func alwaysHangs(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// onFirst returns a handler that calls f for offset 0, and finishes all other records.
func onFirst(f func(context.Context) error) consumer.Handler {
	return func(ctx context.Context, r consumer.Record) error {
		if r.Offset == 0 {
			return f(ctx)
		}
		return nil
	}
}

// Unavailable stops all keys, and SetAside alone still gives a record up after the usual attempts.
func TestTheWarningAboutOneKeyAdvisesWhatLetsTheOthersContinue(t *testing.T) {
	const inOutage = "; return Unavailable only if all records fail"
	automatic, manual := consumer.AutoCommit(5*time.Second), consumer.ManualCommit()
	for _, x := range []struct {
		first  func(context.Context) error
		option consumer.Option
		advice string
	}{
		{alwaysFails, automatic, "; for long waits use SetAside with more Attempts, or RetryTopic" + inOutage},
		{alwaysFails, manual, "; for long waits use RetryTopic" + inOutage},
		{alwaysHangs, automatic, "; give the handler a time limit, and use SetAside to let other keys continue"},
		{alwaysHangs, manual, "; give the handler a time limit, and raise Buffer to let other keys continue"},
		{alwaysHangs, consumer.HandlerTimeout(time.Minute), "; the handler must return when its HandlerTimeout of 1m0s ends"},
	} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 300)
			c, _, log := fl.watched(consumer.From(consumer.Earliest), x.option)
			running(t, c, onFirst(x.first), consumer.RetryBackoff(10*time.Minute), consumer.Buffer(100))

			time.Sleep(40 * time.Second)
			assert.NotEmpty(t, log.Lines(holdsBack, x.advice), "%s\n%s", x.advice, log)
		})
	}
}

// Such a record spends nearly all its time in calls, so a check seldom finds it in a backoff.
func TestARecordWhoseCallsTimeOutIsAWarningAfterHalfAMinute(t *testing.T) {
	for _, timeout := range []time.Duration{5 * time.Second, 10 * time.Second, 18 * time.Second} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 10)
			c, _, log := fl.watched(consumer.From(consumer.Earliest), consumer.HandlerTimeout(timeout))
			running(t, c, onFirst(alwaysHangs))

			time.Sleep(32 * time.Second) // checks that fall on the same instant can add one
			assert.Len(t, log.Lines(holdsBack, "cause=handler", "HandlerTimeout", "SetAside"), 1, "%s\n%s", timeout, log)
			assert.Empty(t, log.Lines("give the handler a time limit"))
		})
	}
}

// This MaxPollInterval makes Run check its records every 3 s. It finds the wait at 27 s, between two samples.
func TestARecordThatHoldsAPartitionBackIsLoggedWhenItIsFound(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c, _, log := fl.watched(consumer.From(consumer.Earliest), consumer.MaxPollInterval(time.Minute))
		running(t, c, onFirst(alwaysFails), consumer.RetryBackoff(10*time.Minute))
		time.Sleep(4 * time.Second)
		write(t, fl.cl, "orders", 0, 10)

		time.Sleep(25 * time.Second)
		assert.Len(t, log.Lines(holdsBack, "cause=handler", errWrite.Error()), 1, log.String())
	})
}

func TestTheRetryOfALongJobIsNoWarning(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		c, _, log := fl.watched(consumer.From(consumer.Earliest), consumer.MaxPollInterval(10*time.Minute), quiet)
		running(t, c, onFirst(func(ctx context.Context) error {
			time.Sleep(62 * time.Second)
			if consumer.Attempt(ctx) == 1 {
				return errWrite
			}
			return nil
		}))

		time.Sleep(3 * time.Minute)
		require.EqualValues(t, 1, fl.offset())
		require.Empty(t, log.Lines(holdsBack))
	})
}

// In an outage, a higher limit would turn good records into dead letters.
func TestTheWarningAboutTheLimitOnDeadLettersWarnsOfAnOutage(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 30)
		c, _, log := fl.watched(consumer.From(consumer.Earliest))
		running(t, c, failAll, consumer.Attempts(2), consumer.DeadLetter("dead"), consumer.DeadLettersPerMinute(1))

		time.Sleep(40 * time.Second)
		require.NotEmpty(t, log.Lines("DeadLettersPerMinute is 1", "only if the records themselves are bad",
			"if all records fail, return Unavailable"), log.String())
	}, fakebroker.Topic("dead", 1))
}
