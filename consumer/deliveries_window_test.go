package consumer_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

func TestTheWindowOfDeliveriesIsTheUsersCount(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 1200, 10_000)
		began := time.Now()
		require.Len(t, opened(t, fl.member(), 1000), 1000)
		require.Less(t, time.Since(began), 5*time.Second)
	})
}

func TestOpenDeliveriesShareOneLimitOfBytes(t *testing.T) {
	const limit, size = 2 << 20, 10_000
	withFleet(t, 8, func(t *testing.T, fl *fleet) {
		fl.backlog(8, 100, size)
		c := fl.member(consumer.MaxBytes(limit / 2))
		var open []consumer.Delivery
		for d, err := range c.Deliveries(within(t, 10*time.Second)) {
			if err == nil {
				open = append(open, d)
			}
		}
		require.Less(t, len(open)*size, limit+size, "a partition gets its first record while any byte is free")
		require.Greater(t, len(open)*size, limit*3/4)

		accept(open...)
		require.Len(t, opened(t, c, 100), 100)
	})
}
