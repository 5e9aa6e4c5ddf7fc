package consumer_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

func TestConfirmReportsDeliveriesOfALostPartition(t *testing.T) {
	for name, early := range map[string]int{"accepted before": 5, "accepted after": 0, "both": 2} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.backlog(1, 5, 10)
				c := fl.member()
				list := opened(t, c, 5)
				g, err := fl.k.Group(t.Context(), "g")
				require.NoError(t, err)
				accept(list[:early]...)
				require.NoError(t, fl.k.FenceMember(t.Context(), "g", g.Members[0].ID))
				time.Sleep(20 * time.Second)
				accept(list[early:]...)
				again := opened(t, c, 5) // a pool reads on meanwhile
				err = c.Confirm(t.Context())
				require.ErrorIs(t, err, consumer.ErrLost)
				require.ErrorContains(t, err, "offsets 0 to 4 of orders-0")
				accept(again...)
				require.NoError(t, c.Confirm(t.Context()))
				accept(list...)
				require.NoError(t, c.Confirm(t.Context()), "they are committed by now")
			})
		})
	}
}

func TestConfirmReportsADeliveryThatOutlastsTheDrain(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 1, 10)
		c := fl.member(consumer.DrainTimeout(time.Second))
		d := opened(t, c, 1)[0]
		idle(t, fl.member())
		<-d.Context().Done()
		time.Sleep(10 * time.Second)
		require.NoError(t, c.Confirm(t.Context()))
		d.Accept()
		require.ErrorIs(t, c.Confirm(t.Context()), consumer.ErrRevoked)
	})
}

func TestARenewedDeliveryIsNotStuck(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 3, 10)
		c := fl.member()
		d := opened(t, c, 1)[0]
		for range 7 {
			time.Sleep(time.Minute)
			require.Empty(t, c.Health().Problems)
			require.LessOrEqual(t, c.Health().Stuck, 65*time.Second)
			d.Renew()
		}
		time.Sleep(3 * time.Minute)
		require.Greater(t, c.Health().Stuck, 2*time.Minute)
	})
}

func TestEndlessReleasesAreAProblemAndNotStuck(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 20, 10)
		c, up := fl.member(), time.Now().Add(7*time.Minute)
		defer working(t, c, 5, func(consumer.Delivery) error {
			if time.Now().Before(up) {
				return errNotStored
			}
			return nil
		})()
		time.Sleep(3 * time.Minute)
		require.Less(t, c.Health().Stuck, 20*time.Second)
		time.Sleep(3 * time.Minute)
		h := c.Health()
		require.Less(t, h.Stuck, 20*time.Second)
		require.Len(t, h.Problems, 1)
		require.Contains(t, h.Problems[0], "orders-0 offset 0 was released")
		time.Sleep(2 * time.Minute)
		require.Empty(t, c.Health().Problems)
	})
}

func TestAStallIsAProblemUntilDeliveriesAreReadAgain(t *testing.T) {
	for name, pause := range map[string]time.Duration{"during a call": 0, "between calls": 2 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.backlog(1, 1, 10)
				c := fl.member(consumer.MaxPollInterval(time.Minute))
				opened(t, c, 1)
				time.Sleep(pause)
				_, err := c.PollDeliveries(within(t, 2*time.Minute), 1)
				require.ErrorIs(t, err, consumer.ErrStalled)
				time.Sleep(10 * time.Second)
				require.Len(t, c.Health().Problems, 1)
				require.Contains(t, c.Health().Problems[0], "left the group")
				opened(t, c, 1)
				require.Empty(t, c.Health().Problems)
			})
		})
	}
}
