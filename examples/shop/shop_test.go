//go:build explore || examples

package main

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/streamtest"
)

func TestRevenueRemindersAndDeadLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hour := time.Now().UTC()
		time.Sleep(31 * time.Minute)     // costs nothing before the broker runs
		x := streamtest.Start(t, shop()) // a real broker, three partitions, two workers
		x.Send("customers", "ann", Customer{Country: "NZ"})
		x.Send("orders", "ann", Order{ID: "7", Cents: 900})
		x.Send("orders", "ann", Order{ID: "8", Cents: 500})
		x.Send("orders", "ann", Order{ID: "8", Cents: 500, Paid: true})
		x.Send("orders", "ann", []byte("no JSON"))
		require.Empty(t, streamtest.Read[string, Order](x, "reminders"))
		require.Len(t, streamtest.Read[string, string](x, "shop-dead"), 1)

		time.Sleep(31*time.Minute + 5*time.Second)
		reminders := streamtest.Read[string, Order](x, "reminders")
		require.Len(t, reminders, 1)
		require.Equal(t, Order{ID: "7", Cents: 900}, reminders[0].Value)
		sums := streamtest.Read[string, revenue](x, "revenue")
		require.Len(t, sums, 1)
		require.Equal(t, "NZ", sums[0].Key)
		require.Equal(t, revenue{Start: hour, End: hour.Add(time.Hour), Value: 500}, sums[0].Value)
	})
}
