package interop

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var shopBlows = flag.Int("shop-blows", 4, "how often TestShopSurvivesItsProcesses kills or freezes a process")

type (
	shopOrder struct {
		ID    string
		Cents int64
		Paid  bool
	}
	shopCustomer struct{ Country string }
	shopSale     struct {
		Country string
		Cents   int64
	}
)

const (
	shopPartitions = 6
	shopSession    = 6 * time.Second // the least that brokers allow
	shopPatience   = 30 * time.Minute
)

// runShop is a worker process. j.State is the number of orders.
func runShop(ctx context.Context, j job) error {
	cl, err := client.New(client.Seeds(j.Addr))
	if err != nil {
		return err
	}
	group := []groupmember.Option{groupmember.InstanceID(j.Name), groupmember.Protocol(groupmember.ProtocolConsumer)}
	if j.Protocol == "classic" { // else the group's configs have the times
		group = append(group, groupmember.Protocol(groupmember.ProtocolClassic), groupmember.SessionTimeout(shopSession),
			groupmember.HeartbeatInterval(500*time.Millisecond))
	}
	app := stream.New(j.Group, stream.DeadLetter(j.Group+"-dead"), stream.Group(group...))
	orders := stream.From[string, shopOrder](app, j.Group+"-orders")
	customers := stream.From[string, shopCustomer](app, j.Group+"-customers").Table("customers")

	total, _ := strconv.Atoi(j.State)
	seen := 0
	sales := stream.Join(orders, customers, func(o shopOrder, c *shopCustomer) (shopSale, bool) {
		if seen++; seen%(total/20_000+1) == 0 { // so that work is under way at each blow, also in a small run
			time.Sleep(pace)
		}
		if c == nil || !o.Paid {
			return shopSale{}, false
		}
		return shopSale{c.Country, o.Cents}, true
	})
	byCountry := stream.KeyBy(sales, "by-country", func(s shopSale) string { return s.Country })
	hourly := stream.Windows{Size: time.Hour, Grace: time.Minute, Idle: time.Minute}
	add := func(sum int64, s shopSale) int64 { return sum + s.Cents }
	stream.Window(byCountry, "revenue", hourly, add).To(j.Group + "-revenue")

	byID := stream.KeyBy(orders, "by-id", func(o shopOrder) string { return o.ID })
	stream.Process(byID, "unpaid", remindOfOrder).To(j.Group + "-reminders")
	return app.Run(ctx, cl)
}

func remindOfOrder(r stream.Record[string, shopOrder], s *stream.State[shopOrder], emit func(shopOrder)) error {
	switch {
	case s.Woke:
		emit(s.Value)
		s.Value = shopOrder{}
	case r.Value.Paid:
		*s = stream.State[shopOrder]{}
	default:
		s.Value, s.Wake = r.Value, r.Time.Add(shopPatience)
	}
	return nil
}

// shopEvent is an order, or else a customer who moves to a country.
type shopEvent struct {
	at       time.Time
	customer string
	order    shopOrder
	country  string
}

// shopDays returns three days of 2020, in order. Times are whole seconds, so that many are equal.
func shopDays(orders int) (events []shopEvent) {
	const customers, seconds = 1000, 3 * 24 * 60 * 60
	random := rand.New(rand.NewPCG(1, 2))
	some := func() shopEvent {
		at := time.Unix(1_600_000_000+random.Int64N(seconds), 0)
		return shopEvent{at: at, customer: fmt.Sprint("c", random.IntN(customers))}
	}
	for range 10 * customers { // first, because a table goes first at equal times
		e := some()
		e.country = fmt.Sprint("country-", random.IntN(20))
		events = append(events, e)
	}
	for i := range orders {
		e := some()
		e.order = shopOrder{fmt.Sprint("o", i), 1 + random.Int64N(10_000), random.IntN(10) < 7}
		if events = append(events, e); !e.order.Paid && random.IntN(3) > 0 { // paid in time, or too late
			e.at, e.order.Paid = e.at.Add(time.Duration(1+random.IntN(60))*time.Minute), true
			events = append(events, e)
		}
	}
	slices.SortStableFunc(events, func(a, b shopEvent) int { return a.at.Compare(b.at) })
	return events
}

// shopResults is the shop as a plain loop. It returns the records of both outputs as "key value".
func shopResults(events []shopEvent) (revenue, reminders []string) {
	type window struct {
		country string
		start   time.Time
	}
	countries, sums, unpaid := map[string]string{}, map[window]int64{}, map[string]shopEvent{}
	for _, e := range events {
		switch {
		case e.country != "":
			countries[e.customer] = e.country
		case !e.order.Paid:
			unpaid[e.order.ID] = e
		default:
			if country := countries[e.customer]; country != "" {
				sums[window{country, e.at.Truncate(time.Hour).UTC()}] += e.order.Cents
			}
			if placed, ok := unpaid[e.order.ID]; ok && e.at.Sub(placed.at) < shopPatience {
				delete(unpaid, e.order.ID)
			}
		}
	}
	for w, sum := range sums {
		result := stream.Windowed[int64]{Start: w.start, End: w.start.Add(time.Hour), Value: sum}
		revenue = append(revenue, w.country+" "+jsonOf(result))
	}
	for id, e := range unpaid {
		reminders = append(reminders, id+" "+jsonOf(e.order))
	}
	return revenue, reminders
}

func jsonOf(v any) string {
	b, _ := json.Marshal(v)
	return string(b)
}

// Three processes work through a backlog, with a join, two repartitions, windows and timers. They are killed, and they
// stand still for longer than their session. The results are those of a plain loop.
// OTTLA_EFFORT sets the number of orders in each run.
func TestShopSurvivesItsProcesses(t *testing.T) {
	long(t)
	t.Parallel()
	for _, protocol := range []string{"consumer", "classic"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			shopSurvives(t, kafkaAddr, protocol)
		})
	}
}

func shopSurvives(t *testing.T, addr, protocol string) {
	cl := newClient(t, addr)
	app := newStreamApp(t, cl, "shop", shopPartitions, "orders", "customers", "revenue", "reminders", "dead")
	if protocol == "consumer" {
		lively(t, cl, app.name, shopSession)
	}
	orders := wiretest.Amount(t, 20_000)
	events, records := shopDays(orders), int64(0)
	app.fill(t, func(send func(topic, key, value string, at time.Time)) {
		for _, e := range events {
			if e.country != "" {
				send("customers", e.customer, jsonOf(shopCustomer{e.country}), e.at)
			} else {
				send("orders", e.customer, jsonOf(e.order), e.at)
				records++
			}
		}
	})
	revenue, reminders := shopResults(events)

	// The first process is a static member, and so its transactional id stays, too. The others are new at each start.
	var workers [3]*process
	start := func(i int) {
		j := job{Kind: "shop", Addr: addr, Group: app.name, Protocol: protocol, State: fmt.Sprint(orders)}
		if i == 0 {
			j.Name = "static"
		}
		workers[i] = startChild(t, goWorker(j))
	}
	for i := range workers {
		start(i)
	}
	await := func(what string, holds func() bool) { t.Helper(); awaitWhileAlive(t, what, holds, workers[:]...) }
	began, freezes := time.Now(), 0
	random := rand.New(rand.NewPCG(3, 4))
	for blow := range *shopBlows {
		// Each order is read twice. The blows come while stages of both kinds have work.
		goal := 2 * records * int64(blow+1) / int64(*shopBlows+2)
		done := func() int64 { return app.committed(t, "orders", "by-id-repartition") }
		goal = min(max(goal, done()+1), 2*records)
		await(fmt.Sprint("the progress before blow ", blow+1), func() bool { return done() >= goal })
		time.Sleep(time.Duration(random.IntN(100)) * time.Millisecond) // any moment of a transaction
		i := blow % len(workers)
		if blow%4 < 3 {
			workers[i].kill()
			start(i)
			continue
		}
		require.NoError(t, workers[i].cmd.Process.Signal(syscall.SIGSTOP))
		time.Sleep(shopSession + time.Duration(random.IntN(8000))*time.Millisecond) // its transaction times out after 10 s
		require.NoError(t, workers[i].cmd.Process.Signal(syscall.SIGCONT))
		freezes++
	}

	await("all orders are committed", func() bool { return app.committed(t, "orders") == records })
	gotRevenue, gotReminders := app.follow(t, "revenue"), app.follow(t, "reminders")
	await("all results are there", func() bool {
		return len(gotRevenue()) >= len(revenue) && len(gotReminders()) >= len(reminders) || len(app.lines(t, "dead")) > 0
	})
	require.Empty(t, app.lines(t, "dead"), "dead letters, which late records are, too")
	await("no window or timer is left", func() bool {
		return cmp.Or(app.rows(t, "revenue"), app.rows(t, "unpaid"), app.rows(t, "unpaid-timers")) == 0
	})
	requireSameLines(t, "revenue", revenue, app.lines(t, "revenue"))
	requireSameLines(t, "reminders", reminders, app.lines(t, "reminders"))
	require.Empty(t, app.lines(t, "dead"))
	t.Logf("%d orders in %d records · %d kills · %d freezes · %d windows and %d reminders, all right · %s", orders,
		records, *shopBlows-freezes, freezes, len(revenue), len(reminders), time.Since(began).Round(time.Second))
}
