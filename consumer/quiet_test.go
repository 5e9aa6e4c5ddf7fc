package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// week is the retention of offsets in these tests.
const week = 10 * time.Minute

func withShortWeeks(t *testing.T, partitions int, f func(t *testing.T, fl *fleet), opts ...fakebroker.Option) {
	withFleet(t, partitions, f, append(opts, fakebroker.Config("offsets.retention.minutes", "10"),
		fakebroker.Config("offsets.retention.check.interval.ms", "10000"))...)
}

// offsetsOf returns the offsets of a group at the broker, without joining it.
func (fl *fleet) offsetsOf(group string) (offsets []int64) {
	g, _ := fl.k.Group(context.Background(), group) // an expired group has none
	for _, o := range g.Offsets {
		offsets = append(offsets, o.Offset)
	}
	return offsets
}

var holders = map[string]func(*fleet, ...consumer.Option) *consumer.Consumer{
	"member": func(fl *fleet, opts ...consumer.Option) *consumer.Consumer {
		return fl.member(append(opts, consumer.GroupProtocol("consumer"))...)
	},
	"assigned": func(fl *fleet, opts ...consumer.Option) *consumer.Consumer { return fl.alone([]int32{0}, opts...) },
}

func TestAnOffsetOutlivesAQuietWeekAndAShortStop(t *testing.T) {
	for name, open := range holders {
		t.Run(name, func(t *testing.T) {
			withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 10)
				c := open(fl, quiet)
				running(t, c, nop)
				time.Sleep(2 * week)
				require.NoError(t, c.Close())
				time.Sleep(week / 2)
				require.Equal(t, []int64{10}, fl.offsetsOf("g"))
			})
		})
	}
}

func TestManualCommitRepeatsOnlyWhatWasCommitted(t *testing.T) {
	for name, open := range holders {
		t.Run(name, func(t *testing.T) {
			withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 10)
				commits := 0
				c := open(fl, quiet, consumer.ManualCommit(), consumer.OnCommit(func(consumer.CommitEvent) { commits++ }))
				take(t, c, 10)
				mine := map[consumer.TopicPartition]consumer.Offset{tp("orders", 0): {At: 4, Metadata: "mine"}}
				require.NoError(t, c.CommitOffsets(t.Context(), mine))
				idle(t, c)
				time.Sleep(2 * week)
				require.NoError(t, c.Close())
				time.Sleep(week / 2)

				got, err := fl.alone([]int32{}, afterDelay).Committed(t.Context(), tp("orders", 0))
				require.NoError(t, err)
				require.EqualValues(t, 4, got[tp("orders", 0)].At)
				require.Equal(t, "mine", got[tp("orders", 0)].Metadata)
				require.Equal(t, 1, commits)
			})
		})
	}
}

func TestAShortJobKeepsTheOffsetOfItsQuietPartition(t *testing.T) {
	for name, open := range holders {
		t.Run(name, func(t *testing.T) {
			withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 10)
				var l tally
				for range 8 {
					c := open(fl, consumer.UntilEnd())
					require.NoError(t, c.Run(t.Context(), func(_ context.Context, r consumer.Record) error {
						l.add(r)
						return nil
					}))
					require.NoError(t, c.Close())
					time.Sleep(week / 3)
				}
				l.once(t, 10)
			})
		})
	}
}

func TestRedriveKeepsItsPlaceWhileNothingFails(t *testing.T) {
	withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 3)
		c := fl.member(consumer.UntilEnd())
		require.NoError(t, c.Run(t.Context(), failAll, consumer.Attempts(1), consumer.DeadLetter("dead")))
		require.NoError(t, c.Close())
		sent := 0
		for range 8 {
			result, err := consumer.Redrive(t.Context(), fl.cl, "dead")
			require.NoError(t, err)
			sent += result.Sent["orders"]
			time.Sleep(week / 3)
		}
		require.Equal(t, 3, sent)
	}, fakebroker.Topic("dead", 2))
}

func TestARepeatKeepsAReset(t *testing.T) {
	withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		c := fl.alone([]int32{0}, quiet)
		running(t, c, nop)
		time.Sleep(10 * time.Second)

		other := fl.alone([]int32{}, afterDelay)
		reset := map[consumer.TopicPartition]consumer.Offset{tp("orders", 0): consumer.OffsetAt(3)}
		require.NoError(t, other.CommitOffsets(t.Context(), reset))
		time.Sleep(2 * week)
		require.NoError(t, c.Close())
		require.Equal(t, []int64{3}, fl.offsetsOf("g"))
	})
}

// A commit is in doubt only if its own request was sent twice.
func TestTheRetryOfAnotherRequestUndoesNoReset(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 3)
		c := fl.alone([]int32{0})
		running(t, c, nop)
		time.Sleep(2 * time.Second)

		fl.k.Inject(fault.On(wire.KeyOffsetCommit).Times(1).Delay(time.Second))
		fl.k.Inject(fault.On(wire.KeyListGroups).Times(1).Delay(time.Second).Error(errcode.CoordinatorLoadInProgress))
		time.AfterFunc(time.Second/2, func() { c.CommitAsync(nil) })
		_, err := c.Client().Request(t.Context(), client.Coordinator(client.GroupCoordinator, "g"), message.NewListGroupsRequest())
		require.NoError(t, err)
		require.Positive(t, c.Client().Metrics().RequestRetries)
		write(t, fl.cl, "orders", 3, 7)
		time.Sleep(10 * time.Second)

		reset := map[consumer.TopicPartition]consumer.Offset{tp("orders", 0): consumer.OffsetAt(3)}
		require.NoError(t, fl.alone([]int32{}).CommitOffsets(t.Context(), reset))
		time.Sleep(2 * time.Minute)
		require.Equal(t, []int64{3}, fl.offsetsOf("g"))
	})
}

func TestACommitAtTheVeryStartIsNotUndone(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 50)
		for offset := range int64(20) {
			c := fl.alone([]int32{0}, consumer.ManualCommit())
			offsets := map[consumer.TopicPartition]consumer.Offset{tp("orders", 0): consumer.OffsetAt(offset)}
			require.NoError(t, c.CommitOffsets(t.Context(), offsets))
			time.Sleep(time.Second)
			require.NoError(t, c.Close())
			require.Equal(t, []int64{offset}, fl.offsetsOf("g"))
		}
	})
}

func TestACommitThatIsRefusedForGoodIsAWait(t *testing.T) {
	for name, open := range holders {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 10)
				refusal := fl.k.Inject(fault.On(wire.KeyOffsetCommit).Error(errcode.UnknownServerError))
				c := open(fl, quiet)
				running(t, c, nop)
				time.Sleep(40 * time.Second)
				waits := c.Client().Metrics().Waits
				require.Len(t, waits, 1)
				require.ErrorIs(t, waits[0].Err, errcode.UnknownServerError)
				require.Equal(t, "g", waits[0].Group)

				refusal.Remove()
				time.Sleep(15 * time.Second)
				require.Empty(t, c.Client().Metrics().Waits)
			})
		})
	}
}
