package consumer_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

func TestACommitThatTheBrokerAppliesLateIsPutRight(t *testing.T) {
	for name, open := range map[string]func(*fleet) *consumer.Consumer{
		"member":   func(fl *fleet) *consumer.Consumer { return fl.member() },
		"assigned": func(fl *fleet) *consumer.Consumer { return fl.alone([]int32{0}) },
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.k.Inject(fault.On(wire.KeyOffsetCommit).Times(1).Late(20 * time.Second))
				write(t, fl.cl, "orders", 0, 1)
				idle(t, open(fl))
				time.Sleep(8 * time.Second)
				write(t, fl.cl, "orders", 1, 1)
				for _, then := range []struct {
					wait   time.Duration
					offset int64
				}{{8 * time.Second, 2}, {20 * time.Second, 1}, {90 * time.Second, 2}} {
					time.Sleep(then.wait)
					g, err := fl.k.Group(t.Context(), "g")
					require.NoError(t, err)
					require.Equal(t, then.offset, g.Offsets[0].Offset)
				}
			})
		})
	}
}

func TestTheTextOfACommitStays(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		c := fl.member()
		take(t, c, 1)
		require.NoError(t, c.CommitOffsets(t.Context(), map[consumer.TopicPartition]consumer.Offset{tp("orders", 0): {At: 1, Metadata: "mine"}}))
		idle(t, c)
		time.Sleep(2 * time.Minute)
		got, err := c.Committed(t.Context())
		require.NoError(t, err)
		require.Equal(t, "mine", got[tp("orders", 0)].Metadata)
	})
}
