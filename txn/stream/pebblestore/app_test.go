package pebblestore

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/streamtest"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// shop has every kind of table: plain, scanned, and with an index of times.
func shop(opts ...stream.Option) *stream.App {
	app := stream.New("shop", opts...)
	orders := stream.From[string, int](app, "orders")
	payments := stream.From[string, int](app, "payments")
	countries := stream.From[string, string](app, "countries").Table("countries")
	add := func(a, b int) int { return a + b }
	total := func(r stream.Record[string, stream.Windowed[int]], emit func(int)) error {
		emit(r.Value.Value)
		return nil
	}
	minute := stream.Windows{Size: time.Minute, Idle: 10 * time.Second}

	stream.Join(orders, countries, func(cents int, c *string) (int, bool) { return cents, c != nil }).To("known")
	stream.Map(stream.Window(orders, "minutes", minute, add), total).To("minutes")
	stream.Map(stream.Sessions(orders, "visits", minute, add, add), total).To("visits")
	stream.JoinWithin(orders, payments, "paid", minute, func(o, p *int) (int, bool) {
		if o == nil || p == nil {
			return -1, true
		}
		return *o - *p, true
	}).To("owed")
	stream.Process(orders, "idle", func(r stream.Record[string, int], s *stream.State[int], emit func(int)) error {
		if s.Woke {
			emit(s.Value)
			*s = stream.State[int]{}
		} else {
			s.Value, s.Wake = s.Value+1, r.Time.Add(2*time.Minute)
		}
		return nil
	}).To("idle")
	return app
}

func TestWindowsJoinsAndTimersInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := shop(stream.OnDisk(open(t, t.TempDir())))
		x := streamtest.Start(t, app)
		const customers = 10
		each := func(topic string, value any) {
			for c := range customers {
				x.Send(topic, fmt.Sprint("c", c), value)
			}
		}
		time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
		each("orders", 100)
		each("countries", "NL")
		time.Sleep(20 * time.Second)
		each("orders", 20)
		each("payments", 15)
		time.Sleep(100 * time.Second)
		each("countries", nil)
		each("orders", 3)
		time.Sleep(3 * time.Minute)

		for topic, want := range map[string][]int{
			"known": {20}, "minutes": {120, 3}, "visits": {120, 3}, "owed": {85, 5, -1}, "idle": {3},
		} {
			got := map[string][]int{}
			for _, r := range streamtest.Read[string, int](x, topic) {
				got[r.Key] = append(got[r.Key], r.Value)
			}
			for c := range customers {
				require.Equal(t, want, got[fmt.Sprint("c", c)], topic)
			}
		}
		for _, s := range app.Status() {
			require.Zero(t, s.Rows, "all windows are closed, and all timers have fired")
		}
	})
}
