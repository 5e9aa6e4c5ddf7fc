package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// drifting reads a backlog on twelve keys until they have drifted apart. A call that is cancelled fails the test.
func (fl *fleet) drifting(call time.Duration, opts ...consumer.Option) *consumer.Consumer {
	random := rand.New(rand.NewPCG(2, 0))
	fl.writeKeys(3000, func(int) string { return fmt.Sprint(random.IntN(12)) })
	c := fl.member(opts...)
	running(fl.t, c, func(ctx context.Context, r consumer.Record) error {
		err := wait.Sleep(ctx, call)
		assert.NoError(fl.t, err, "the call for offset %d", r.Offset)
		return err
	})
	time.Sleep(100 * call)
	return c
}

func TestAShutdownStartsNoCallThatItWouldCancel(t *testing.T) {
	limits := []time.Duration{3 * time.Second, 10 * time.Second, 25 * time.Second}
	calls := []time.Duration{510 * time.Millisecond, 640 * time.Millisecond, 770 * time.Millisecond}
	for limit, call := range pairs(t, limits, calls) {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			c := fl.drifting(call)
			require.NoError(t, c.Shutdown(within(t, limit)))
		})
	}
}

func TestOnlyAnEagerRebalanceLeavesTheGapsOfEvenKeys(t *testing.T) {
	wiretest.LongTest(t)
	revocation := func(opts ...consumer.Option) (took time.Duration) {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			revoked := make(chan struct{}, 1)
			notify := consumer.OnRevoked(func(context.Context, []consumer.TopicPartition) { revoked <- struct{}{} })
			c := fl.drifting(4*time.Second, append(opts, notify)...)
			began := time.Now()
			require.NoError(t, c.Subscribe("other"))
			<-revoked
			took = time.Since(began)
			require.NoError(t, c.Close())
		})
		return took
	}

	assert.Less(t, revocation(consumer.Assignors("range")), 26*time.Second)
	assert.Greater(t, revocation(consumer.Assignors("range"), consumer.DrainTimeout(70*time.Second)), time.Minute)
	assert.Greater(t, revocation(consumer.Assignors("cooperative-sticky")), time.Minute)
	assert.Greater(t, revocation(consumer.GroupProtocol("auto")), time.Minute)
}
