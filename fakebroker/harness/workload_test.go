package harness_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
)

const odd, next = "record-0007", "record-0008"

var errRefused = errors.New("refused")

// mistake changes what a correct client does with one id. pass is the correct client, and done the workload.
type mistake func(id string, pass func(string), done func(string, error))

func onOdd(m mistake) mistake {
	return func(id string, pass func(string), done func(string, error)) {
		if id == odd {
			m(id, pass, done)
			return
		}
		pass(id)
	}
}

var (
	drops   = onOdd(func(string, func(string), func(string, error)) {})
	lies    = onOdd(func(id string, _ func(string), done func(string, error)) { done(id, nil) })
	refuses = onOdd(func(id string, _ func(string), done func(string, error)) { done(id, errRefused) })
	repeats = onOdd(func(id string, pass func(string), _ func(string, error)) { pass(id); pass(id) })
)

func swaps(id string, pass func(string), _ func(string, error)) {
	switch id {
	case odd:
	case next:
		pass(next)
		pass(odd)
	default:
		pass(id)
	}
}

// fromOddOn applies m to the odd record and all after it.
func fromOddOn(m mistake) mistake {
	return func(id string, pass func(string), done func(string, error)) {
		if id < odd {
			pass(id)
			return
		}
		m(odd, pass, func(_ string, err error) { done(id, err) })
	}
}

func (m mistake) producer(
	ctx context.Context, k client.ClusterSource, ids <-chan string, done func(string, error),
) error {
	passed := make(chan string, 1000)
	go func() {
		defer close(passed)
		for id := range ids {
			m(id, func(id string) { passed <- id }, done)
		}
	}()
	return ottlaProducer()(ctx, k, passed, done)
}

func (m mistake) consumer(ctx context.Context, k client.ClusterSource, done func(string)) error {
	correct := ottlaConsumer(consumer.Group("billing"), consumer.Assign("orders", 0))
	return correct(ctx, k, func(id string) { m(id, done, nil) })
}

func resultOf(t *testing.T, workload func(context.Context, *fakebroker.Cluster) error) (err error) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Hour)
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		defer k.Close()
		err = workload(t.Context(), k)
	})
	return err
}

func TestWorkloadsFindEachMistake(t *testing.T) {
	soon := harness.Within(10 * time.Second)
	producing := func(m mistake, o harness.Option) error {
		return resultOf(t, harness.ProducerWorkload("orders", m.producer, soon, o))
	}
	consuming := func(m mistake, o harness.Option) error {
		return resultOf(t, harness.ConsumerWorkload(orderOf, m.consumer, soon, o))
	}
	for _, c := range []struct {
		run    func(mistake, harness.Option) error
		does   mistake
		want   string
		excuse harness.Option
	}{
		{producing, lies, "lost 1 · duplicates 0 · out of order 0 · failed 0 · stalled 0\n  lost, first: " + odd, nil},
		{producing, drops, "failed 0 · stalled 1\n  stalled, first: " + odd, nil},
		{producing, repeats, "lost 0 · duplicates 1 · out of order 0", harness.AllowDuplicates()},
		{producing, swaps, "out of order, first: record-0007 in partition 0, after " + next, harness.AnyOrder()},
		{producing, refuses, "failed, first: record-0007: refused", harness.AllowErrors()},
		{consuming, drops, "lost 1 · duplicates 0 · out of order 0 · failed 0 · stalled 0", nil},
		{consuming, fromOddOn(drops), "lost 0 · duplicates 0 · out of order 0 · failed 0 · stalled 393", nil},
		{consuming, repeats, "duplicates, first: " + odd, harness.AllowDuplicates()},
		{consuming, swaps, "out of order, first: record-0008 in partition 0, before " + odd, harness.AnyOrder()},
	} {
		require.ErrorContains(t, c.run(c.does, nil), c.want)
		if c.excuse != nil {
			require.NoError(t, c.run(c.does, c.excuse), c.want)
		}
	}
	ownKey := func(id string) producer.Record {
		return producer.Record{Topic: "orders", Key: []byte(id), Value: []byte(id)}
	}
	require.NoError(t, resultOf(t, harness.ConsumerWorkload(ownKey, mistake(swaps).consumer)))
	require.ErrorContains(t, producing(fromOddOn(refuses), harness.AllowErrors()), "records still fail: refused")
}

func TestAWorkloadRestartsAClientOnlyIfErrorsAreAllowed(t *testing.T) {
	endsOnce := func(opts ...harness.Option) error {
		ended := false
		run := func(ctx context.Context, k client.ClusterSource, ids <-chan string, done func(string, error)) error {
			if !ended {
				ended = true
				<-ids
				return errRefused
			}
			return ottlaProducer()(ctx, k, ids, done)
		}
		return resultOf(t, harness.ProducerWorkload("orders", run, opts...))
	}
	require.ErrorContains(t, endsOnce(), "the client has returned too early, with: refused")
	require.NoError(t, endsOnce(harness.AllowErrors()))
}

func TestAWorkloadNamesAClientThatDoesNotEnd(t *testing.T) {
	slow := func(ctx context.Context, k client.ClusterSource, ids <-chan string, done func(string, error)) error {
		defer time.Sleep(30 * time.Minute)
		return ottlaProducer()(ctx, k, ids, done)
	}
	require.ErrorContains(t, resultOf(t, harness.ProducerWorkload("orders", slow)), "has not returned 3m0s after its ctx")
	require.ErrorContains(t, resultOf(t, harness.ProducerWorkload("typo", slow)), `topic "typo" does not exist`)
}
