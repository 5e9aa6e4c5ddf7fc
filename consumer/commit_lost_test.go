package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

// What was handed out of a partition that is gone cannot be committed. Commit and CommitAsync say so.

// lost are ways in which a member loses its partitions.
var lost = map[string]func(t *testing.T, fl *fleet, a *consumer.Consumer){
	"the poll interval has passed": func(t *testing.T, fl *fleet, a *consumer.Consumer) {
		time.Sleep(20 * time.Second)
		require.Empty(t, a.Membership().Claims)
	},
	"the session has ended": func(t *testing.T, fl *fleet, a *consumer.Consumer) {
		require.NoError(t, fl.k.ExpireSession(within(t, time.Minute), "g", a.Membership().Generation.MemberID))
		time.Sleep(time.Second)
	},
}

func TestCommitSaysThatThePartitionWasLost(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		for name, lose := range lost {
			for way, commit := range map[string]func(t *testing.T, c *consumer.Consumer) error{
				"Commit": func(t *testing.T, c *consumer.Consumer) error { return c.Commit(within(t, time.Minute)) },
				"CommitAsync": func(t *testing.T, c *consumer.Consumer) error {
					done := make(chan error, 1)
					c.CommitAsync(func(err error) { done <- err })
					return <-done
				},
			} {
				t.Run(protocol+"/"+name+"/"+way, func(t *testing.T) {
					withFleet(t, 1, func(t *testing.T, fl *fleet) {
						write(t, fl.cl, "orders", 0, 10)
						a := fl.member(consumer.GroupProtocol(protocol), consumer.ManualCommit(), consumer.MaxPollInterval(10*time.Second))
						rs, err := a.Poll(within(t, time.Minute), 4)
						require.NoError(t, err)
						require.Len(t, rs, 4)
						lose(t, fl, a)
						err = commit(t, a)
						require.ErrorIs(t, err, consumer.ErrLost)
						require.ErrorContains(t, err, "orders-0")
						require.NoError(t, commit(t, a), "it is said once")
						require.Zero(t, fl.committed(0)[0])
					})
				})
			}
		}
	}
}

func TestCommitOfWhatWasCommittedBeforeTheLossIsFine(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		a := fl.member(consumer.ManualCommit(), consumer.MaxPollInterval(10*time.Second))
		_, err := a.Poll(within(t, time.Minute), 4)
		require.NoError(t, err)
		require.NoError(t, a.Commit(within(t, time.Minute)))
		lost["the poll interval has passed"](t, fl, a)
		require.NoError(t, a.Commit(within(t, time.Minute)))
	})
}

func TestCommitSaysThatTheDrainWasOver(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		a := fl.member(consumer.DrainTimeout(time.Second))
		awaitPolled(t, a, 100)
		idle(t, fl.member())
		_, err := fl.k.AwaitGroup(within(t, time.Minute), "g", fakebroker.GroupIs("Stable"), fakebroker.GroupHas(2))
		require.NoError(t, err)
		require.ErrorIs(t, a.Commit(within(t, time.Minute)), consumer.ErrRevoked)
		require.NoError(t, a.Commit(within(t, time.Minute)), "it is said once")
	})
}

// awaitPolled polls until one call returns n records.
func awaitPolled(t *testing.T, c *consumer.Consumer, n int) {
	t.Helper()
	time.Sleep(time.Second)
	rs, err := c.Poll(within(t, time.Minute), n)
	require.NoError(t, err)
	if len(rs) < n {
		time.Sleep(time.Second) // the rest is being fetched
		more, err := c.Poll(within(t, time.Minute), n-len(rs))
		require.NoError(t, err)
		rs = append(rs, more...)
	}
	require.Len(t, rs, n)
}

func TestCommitAfterCloseSaysWhatIsNotCommitted(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		a := fl.member(consumer.ManualCommit())
		_, err := a.Poll(within(t, time.Minute), 4)
		require.NoError(t, err)
		require.NoError(t, a.Shutdown(context.Background()))
		require.ErrorIs(t, a.Commit(within(t, time.Minute)), consumer.ErrClosed)
	})
}

func TestACommitThatIsAppliedLateDoesNotStay(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c := fl.member()
		idle(t, c)
		late := fl.k.Inject(fault.On(wire.KeyOffsetCommit).Late(time.Minute).After(1).Times(1))
		for range 3 {
			time.Sleep(20 * time.Second)
			fl.writeTo("orders", 0, 5)
		}
		time.Sleep(3 * time.Minute)
		require.Equal(t, 1, late.Hits())
		require.Equal(t, map[int32]int64{0: 15}, fl.committed(0))
	})
}
