package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

func (fl *fleet) static(id string, opts ...consumer.Option) *consumer.Consumer {
	return fl.member(append(opts, consumer.InstanceID(id), consumer.Assignors("cooperative-sticky"))...)
}

// A cooperative rebalance gives a partition to its new owner in a second step, which the old owner starts. The return of a static member
// starts none.
func TestAStaticMemberThatStallsInARebalanceLeavesNoPartitionBehind(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		fl.backlog(2, 1, 10)
		a := fl.static("a", consumer.MaxPollInterval(20*time.Second))
		stalled := make(chan error)
		go func() {
			stalled <- a.Run(t.Context(), func(ctx context.Context, _ consumer.Record) error { <-ctx.Done(); return ctx.Err() })
		}()
		time.Sleep(10 * time.Second)
		b := fl.static("b")
		idle(t, b)
		require.ErrorIs(t, <-stalled, consumer.ErrStalled)
		idle(t, a)
		time.Sleep(time.Minute)
		require.Len(t, append(a.Partitions(), b.Partitions()...), 2)
	})
}

func TestAStaticLeaderFindsPartitionsThatWereAddedWhileItWasAway(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		restart := func() *consumer.Consumer {
			c := fl.static("a")
			idle(t, c)
			time.Sleep(5 * time.Second)
			return c
		}
		c := restart()
		generation := c.Generation().ID
		require.NoError(t, c.Close())
		c = restart()
		require.Equal(t, generation, c.Generation().ID, "without a change there is no rebalance")
		require.NoError(t, c.Close())
		fl.grow(2, 0)
		require.Len(t, restart().Partitions(), 2)
	})
}

func TestAFencedMemberEndsWithErrFenced(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		a := fl.member(consumer.InstanceID("one"))
		done := make(chan error, 1)
		go func() {
			done <- a.Run(context.Background(), func(context.Context, consumer.Record) error { return nil })
		}()
		awaitClaims(t, a, 1)
		idle(t, fl.member(consumer.InstanceID("one")))
		require.ErrorIs(t, <-done, consumer.ErrFenced)
		_, err := a.Poll(context.Background(), 1)
		require.ErrorIs(t, err, consumer.ErrFenced, "for ever")
	})
}

func TestAStaticMemberComesBackWithoutARebalance(t *testing.T) {
	withFleet(t, 4, func(t *testing.T, fl *fleet) {
		a, b := fl.member(consumer.InstanceID("a")), fl.member(consumer.InstanceID("b"))
		idle(t, a)
		idle(t, b)
		awaitClaims(t, a, 2)
		awaitClaims(t, b, 2)
		generation := a.Membership().Generation.ID
		had := b.Membership().Claims
		require.NoError(t, b.Shutdown(context.Background()))
		again := fl.member(consumer.InstanceID("b"))
		idle(t, again)
		awaitClaims(t, again, 2)
		for i, cl := range again.Membership().Claims {
			require.Equal(t, had[i].TopicPartition, cl.TopicPartition)
		}
		require.Equal(t, generation, a.Membership().Generation.ID)
		awaitClaims(t, a, 2)
	})
}
