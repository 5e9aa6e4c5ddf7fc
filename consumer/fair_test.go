package consumer_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// longestWait keeps the longest time from a record's timestamp to its handler.
type longestWait struct {
	mu      sync.Mutex
	longest time.Duration
	records int
}

func (w *longestWait) add(r consumer.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.longest = max(w.longest, time.Since(r.Timestamp))
	w.records++
}

func (w *longestWait) isBelow(t *testing.T, limit time.Duration, records int) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	t.Log("the longest wait is", w.longest)
	assert.Less(t, w.longest, limit)
	assert.Equal(t, records, w.records)
}

// slowJobs writes n records with keys of their own, and the value "slow".
func (fl *fleet) slowJobs(topic string, n int) {
	p, err := producer.New(fl.cl)
	require.NoError(fl.t, err)
	for i := range n {
		submit(fl.t, p, producer.Record{Topic: topic, Key: fmt.Append(nil, "job-", i), Value: []byte("slow")})
	}
	require.NoError(fl.t, p.Close())
}

// aboutASecond is how long such a job takes.
func aboutASecond(r consumer.Record) time.Duration {
	return time.Duration(500+(r.Offset*389+int64(r.Partition)*211)%1000) * time.Millisecond
}

// fairSeconds is for how long quick records arrive.
func (fl *fleet) fairSeconds() int { return wiretest.Effort(fl.t, 15, 480) }

// writeQuickRecords writes so many records a second to "orders", and gives the last ones four seconds.
func (fl *fleet) writeQuickRecords(rate int) (written int) {
	p, err := producer.New(fl.cl)
	require.NoError(fl.t, err)
	for range fl.fairSeconds() * 5 {
		writeWith(fl.t, p, "orders", written, rate/5)
		written += rate / 5
		time.Sleep(time.Second / 5)
	}
	time.Sleep(4 * time.Second)
	return written
}

func TestATopicWithSlowCallsDoesNotTakeAllWorkers(t *testing.T) {
	for name, tc := range map[string]struct {
		result error
		option consumer.RunOption
		yields int // workers that it may leave idle, because its calls fail slowly
	}{
		"that succeed":         {},
		"beside a retry topic": {option: consumer.RetryTopic("retry", time.Minute)},
		"that are retried":     {result: errWrite, option: consumer.Attempts(10_000), yields: 7},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				fl.slowJobs("mails", 9000)
				var orders longestWait
				var mails atomic.Int64
				running(t, fl.member(only("orders", "mails")), func(_ context.Context, r consumer.Record) error {
					if r.Topic == "mails" {
						mails.Add(1)
						time.Sleep(aboutASecond(r))
						return tc.result
					}
					orders.add(r)
					time.Sleep(5 * time.Millisecond)
					return nil
				}, tc.option)
				time.Sleep(5 * time.Second)

				mails.Store(0)
				orders.isBelow(t, time.Second, fl.writeQuickRecords(60))
				// Half of the workers make a call a second on average, and each may make one less.
				calls := (15-tc.yields)*(fl.fairSeconds()+4) - tc.yields
				assert.Greater(t, int(mails.Load()), calls, "no other worker is kept idle for the orders")
			}, fakebroker.Topic("mails", 6), fakebroker.Topic("retry", 1))
		})
	}
}

func TestSlowFailuresInARetryTopicDoNotTakeAllWorkers(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		fl.slowJobs("orders", 300)
		var good longestWait
		var calls atomic.Int64
		running(t, fl.member(), func(_ context.Context, r consumer.Record) error {
			assert.LessOrEqual(t, calls.Add(1), int64(16))
			defer calls.Add(-1)
			if string(r.Value) == "slow" {
				time.Sleep(aboutASecond(r))
				return errWrite
			}
			good.add(r)
			time.Sleep(20 * time.Millisecond)
			return nil
		}, consumer.RetryTopic("retry", time.Minute), consumer.DeadLetter("dead"), consumer.DeadLettersPerMinute(10))
		time.Sleep(80 * time.Second)

		good.isBelow(t, 2*time.Second, fl.writeQuickRecords(300))
	}, fakebroker.Topic("retry", 3), fakebroker.Topic("dead", 1))
}

// failsOnce is a handler's result for records of which some fail in their first attempt.
func (w *longestWait) failsOnce(ctx context.Context, r consumer.Record) error {
	if r.Offset%53 == 0 && consumer.Attempt(ctx) == 1 {
		return errWrite
	}
	w.add(r)
	return nil
}

func TestTheRetryOfASlowTopicHoldsUpNoOtherRetry(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.slowJobs("mails", 11)
		retried := make(chan struct{})
		running(t, fl.member(only("orders", "mails")), func(ctx context.Context, r consumer.Record) error {
			first := r.Offset == 0
			switch {
			case first && consumer.Attempt(ctx) == 1 && r.Topic == "mails":
				return consumer.RetryAfter(errWrite, 6*time.Second)
			case first && consumer.Attempt(ctx) == 1:
				return consumer.RetryAfter(errWrite, 2*time.Second)
			case r.Topic == "mails":
				time.Sleep(time.Minute)
			case first:
				close(retried)
			}
			time.Sleep(200 * time.Millisecond)
			return nil
		})
		time.Sleep(5 * time.Second)

		began := time.Now()
		fl.writeKeys(900, ownKeys)
		<-retried
		assert.Less(t, time.Since(began), 4*time.Second)
	}, fakebroker.Topic("mails", 1))
}
