package stream_test

import (
	"context"
	"fmt"
	"log"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// demo is a broker with a client, for the examples.
type demo struct {
	k  *fakebroker.Cluster
	cl *client.Client
	p  *producer.Producer
}

func orExit[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

// newDemo creates the topic out and some inputs.
func newDemo(inputs ...string) *demo {
	opts := []fakebroker.Option{fakebroker.Topic("out", 1)}
	for _, topic := range inputs {
		opts = append(opts, fakebroker.Topic(topic, 1))
	}
	k := orExit(fakebroker.New(opts...))
	cl := orExit(client.New(client.Cluster(k), client.Logger(nil)))
	return &demo{k, cl, orExit(producer.New(cl))}
}

// send writes a record with a time of day in the past, such as "09:30".
func (d *demo) send(topic, at, key, value string) {
	r := producer.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}
	r.Timestamp = orExit(time.Parse("2006-01-02 15:04", "2020-01-01 "+at))
	orExit(d.p.Send(context.Background(), r))
}

// run runs an App until the topic out has n committed records, prints them, and stops everything.
func (d *demo) run(app *stream.App, n int) {
	defer d.k.Close()
	defer d.cl.Close() // ends Run
	ctx, stop := context.WithCancelCause(context.Background())
	go func() { stop(app.Run(context.Background(), d.cl)) }()
	c := orExit(consumer.New(d.cl, consumer.Topics("out"), consumer.From(consumer.Earliest)))
	for range n {
		r := orExit(c.Poll(ctx, 1))[0]
		fmt.Printf("%s %s\n", r.Key, r.Value)
	}
}

// decimal writes numbers as text. By default they are big endian.
var decimal = stream.Codec(
	func(dst []byte, n int64) ([]byte, bool, error) { return strconv.AppendInt(dst, n, 10), false, nil },
	func(_ string, _ consumer.Headers, data []byte) (int64, error) {
		return strconv.ParseInt(string(data), 10, 64)
	})

// Count the words of a topic.
func Example() {
	app := stream.New("wordcount", decimal)
	lines := stream.From[string, string](app, "lines")
	words := stream.Map(lines, func(r stream.Record[string, string], emit func(string)) error {
		for word := range strings.FieldsSeq(r.Value) {
			emit(word)
		}
		return nil
	})
	stream.KeyBy(words, "words", strings.ToLower).Count("counts").Changes().To("out")

	d := newDemo("lines")
	d.send("lines", "09:00", "", "To be or to")
	d.run(app, 4) // app.Run(ctx, cl)
	// Output:
	// to 1
	// be 1
	// or 1
	// to 2
}

// The balance of each account, from amounts that are text.
func ExampleFold() {
	app := stream.New("bank", stream.Codec(
		func(dst []byte, n int) ([]byte, bool, error) { return fmt.Append(dst, n), false, nil },
		func(_ string, _ consumer.Headers, data []byte) (int, error) { return strconv.Atoi(string(data)) }))
	payments := stream.From[string, int](app, "payments")
	stream.Fold(payments, "balances", func(balance, amount int) int { return balance + amount }).Changes().To("out")

	d := newDemo("payments")
	d.send("payments", "09:00", "ann", "100")
	d.send("payments", "09:01", "ann", "-30")
	d.run(app, 2)
	// Output:
	// ann 100
	// ann 70
}

// Clicks by the hour. The click at 10:10 closes the first window.
func ExampleWindow() {
	app := stream.New("traffic")
	clicks := stream.From[string, string](app, "clicks")
	hourly := stream.Windows{Size: time.Hour, Grace: 5 * time.Minute}
	stream.Window(clicks, "hourly", hourly, func(n int, _ string) int { return n + 1 }).To("out")

	d := newDemo("clicks")
	for _, at := range []string{"09:10", "10:02", "09:59", "10:10"} {
		d.send("clicks", at, "ann", "/home")
	}
	d.run(app, 1)
	// Output: ann {"start":"2020-01-01T09:00:00Z","end":"2020-01-01T10:00:00Z","value":2}
}

// An order sees its customer as of its own time.
func ExampleJoin() {
	app := stream.New("shipping")
	orders := stream.From[string, string](app, "orders")
	cities := stream.From[string, string](app, "cities").Table("cities")
	stream.Join(orders, cities, func(item string, city *string) (string, bool) {
		if city == nil {
			return "", false // an inner join
		}
		return item + " to " + *city, true
	}).To("out")

	d := newDemo("orders", "cities")
	d.send("cities", "09:00", "ann", "Oslo")
	d.send("cities", "11:00", "ann", "Lima")
	d.send("orders", "10:00", "ann", "book")
	d.send("orders", "10:30", "bob", "lamp")
	d.send("orders", "12:00", "ann", "pen")
	d.run(app, 2)
	// Output:
	// ann book to Oslo
	// ann pen to Lima
}

// Report a sensor that is silent for ten minutes.
func ExampleProcess() {
	app := stream.New("watch")
	readings := stream.From[string, string](app, "readings")
	stream.Process(readings, "last", func(r stream.Record[string, string], s *stream.State[string], emit func(string)) error {
		if s.Woke {
			emit("silent at " + r.Time.UTC().Format("15:04") + ", after " + s.Value)
			s.Value = ""
		} else {
			s.Value, s.Wake = r.Value, r.Time.Add(10*time.Minute)
		}
		return nil
	}).To("out")

	d := newDemo("readings")
	d.send("readings", "09:00", "cellar", "11 °C")
	d.send("readings", "09:05", "cellar", "12 °C")
	d.run(app, 1)
	// Output: cellar silent at 09:15, after 12 °C
}

// Compare this text in a test, to notice a change that would strand state.
func ExampleApp_String() {
	app := stream.New("visits")
	clicks := stream.From[string, string](app, "clicks")
	stream.KeyBy(clicks, "by-page", strings.ToLower).Count("counts").Changes().To("out")
	fmt.Print(app)
	// Output:
	// application visits
	// stage 1
	//   reads  clicks (string, string)
	//   writes visits-by-page-repartition (string, string)
	// stage 2
	//   reads  visits-by-page-repartition (string, string)
	//   keeps  visits-counts-changelog (string, int64) as table
	//   writes out (string, int64)
}

// The input has one partition now, and may get more.
func ExampleAllowGrowth() {
	app := stream.New("tabs", stream.AllowGrowth(), stream.Tasks(1))
	orders := stream.From[string, string](app, "orders")
	stream.Fold(orders, "tabs", func(tab, item string) string { return tab + "+" + item }).Changes().To("out")

	d := newDemo("orders")
	d.send("orders", "09:00", "ann", "tea")
	d.send("orders", "09:05", "ann", "cake")
	d.run(app, 2)
	// Output:
	// ann +tea
	// ann +tea+cake
}

// Up to four workers share the calls, although the input has one partition.
func ExampleTasks() {
	app := stream.New("lookup", stream.Tasks(4))
	orders := stream.From[string, string](app, "orders").Repartition("spread")
	stream.MapValues(orders, func(_, item string) (string, bool) { return strings.ToUpper(item), true }).To("out")

	d := newDemo("orders")
	d.send("orders", "09:00", "ann", "tea")
	d.run(app, 1)
	// Output: ann TEA
}

// Take the key from the value, and add where the record came from.
func ExampleTransform() {
	type text = stream.Record[string, string]
	app := stream.New("tagger")
	stream.Transform(stream.From[string, string](app, "logs"), "by-host", func(r text, emit func(text)) error {
		host, message, _ := strings.Cut(r.Value, ": ")
		at, offset := r.Source()
		emit(text{Key: host, Value: fmt.Sprintf("%s (%s@%d)", message, at, offset), Headers: r.Headers})
		return nil
	}).To("out")

	d := newDemo("logs")
	d.send("logs", "09:00", "", "db1: disk full")
	d.run(app, 1)
	// Output: db1 disk full (logs-0@0)
}

// Errors go to one topic, and all else to another.
func ExampleStream_ToEach() {
	app := stream.New("router")
	stream.From[string, string](app, "logs").ToEach(func(r stream.Record[string, string]) string {
		if strings.HasPrefix(r.Value, "ERROR") {
			return "out"
		}
		return "archive"
	}, "out", "archive")

	d := newDemo("logs", "archive")
	d.send("logs", "09:00", "db1", "INFO started")
	d.send("logs", "09:01", "db1", "ERROR disk full")
	d.run(app, 1)
	// Output: db1 ERROR disk full
}

// The orders that are open. One that is paid gets a null.
func ExampleMapTable() {
	app := stream.New("open-orders")
	orders := stream.From[string, string](app, "orders").Table("orders")
	stream.MapTable(orders, "open", func(_, state string) (string, bool) { return state, state != "paid" }).
		Changes().To("out")

	d := newDemo("orders")
	d.send("orders", "09:00", "7", "new")
	d.send("orders", "09:01", "8", "paid")
	d.send("orders", "09:02", "7", "paid")
	d.run(app, 2)
	// Output:
	// 7 new
	// 7
}

// Failed logins count until there was none for an hour.
func ExampleTable_Expire() {
	app := stream.New("logins")
	counts := stream.From[string, string](app, "failures").Count("counts").Expire(time.Hour)
	stream.Map(counts.Changes(), func(r stream.Record[string, int64], emit func(string)) error {
		emit(fmt.Sprint(r.Time.UTC().Format("15:04 "), r.Value, " ", r.Null))
		return nil
	}).To("out")

	d := newDemo("failures")
	for _, at := range []string{"09:00", "09:30", "11:00"} {
		d.send("failures", at, "ann", "wrong password")
	}
	d.run(app, 4)
	// Output:
	// ann 09:00 1 false
	// ann 09:30 2 false
	// ann 10:30 0 true
	// ann 11:00 1 false
}

// Report a payment that is the third of its card within ten minutes.
func ExampleSliding() {
	app := stream.New("fraud")
	payments := stream.From[string, string](app, "payments")
	recent := stream.Windows{Size: 10 * time.Minute, Updates: true}
	counts := stream.Sliding(payments, "recent", recent, func(n int, _ string) int { return n + 1 })
	stream.Map(counts, func(r stream.Record[string, stream.Windowed[int]], emit func(string)) error {
		if r.Value.End.Equal(r.Time) && r.Value.Value >= 3 {
			emit("alert at " + r.Time.UTC().Format("15:04"))
		}
		return nil
	}).To("out")

	d := newDemo("payments")
	for _, at := range []string{"09:00", "09:08", "09:11", "09:14"} {
		d.send("payments", at, "card-1", "20 EUR")
	}
	d.run(app, 1)
	// Output: card-1 alert at 09:14
}

// Skip what the input has from before a time.
func ExampleStartAt() {
	noon := time.Date(2020, 1, 1, 12, 0, 0, 0, time.UTC)
	app := stream.New("copy", stream.StartAt(consumer.At(noon), "clicks"))
	stream.From[string, string](app, "clicks").To("out")

	d := newDemo("clicks")
	d.send("clicks", "11:00", "ann", "/home")
	d.send("clicks", "13:00", "ann", "/cart")
	d.run(app, 1)
	// Output: ann /cart
}

// await runs an App until the topic out has a committed record. Close the result.
func (d *demo) await(app *stream.App) *demo {
	ctx, stop := context.WithCancelCause(context.Background())
	go func() { stop(app.Run(context.Background(), d.cl)) }()
	c := orExit(consumer.New(d.cl, consumer.Topics("out"), consumer.From(consumer.Earliest)))
	orExit(c.Poll(ctx, 1))
	return d
}

func (d *demo) close() {
	_ = d.cl.Close() // ends Run
	_ = d.k.Close()
}

// Look a count up in the state of the running application.
func ExampleTable_Get() {
	app := stream.New("visits")
	counts := stream.From[string, string](app, "clicks").Count("counts")
	counts.Changes().To("out")

	d := newDemo("clicks")
	d.send("clicks", "09:00", "ann", "/home")
	defer d.await(app).close()

	fmt.Println(counts.Get(context.Background(), "ann"))
	// Output: 1 true <nil>
}

// Query what a Process keeps, from any process.
func ExampleViewOf() {
	type text = stream.Record[string, string]
	app := stream.New("visits")
	clicks := stream.From[string, string](app, "clicks")
	stream.Process(clicks, "last-page", func(r text, s *stream.State[string], emit func(string)) error {
		emit(s.Value + " > " + r.Value)
		s.Value = r.Value
		return nil
	}).To("out")

	d := newDemo("clicks")
	d.send("clicks", "09:00", "ann", "/home")
	defer d.await(app).close()

	view := orExit(stream.ViewOf[string, string](context.Background(), d.cl, app, "last-page"))
	defer view.Close()
	fmt.Println(view.Get("ann"))
	// Output: /home true
}

// The clicks of the hour that is still open.
func ExampleWindowsOf() {
	app := stream.New("traffic")
	hourly := stream.Windows{Size: time.Hour, Updates: true}
	clicks := stream.From[string, string](app, "clicks")
	stream.Window(clicks, "hourly", hourly, func(n int, _ string) int { return n + 1 }).To("out")

	d := newDemo("clicks")
	d.send("clicks", "09:10", "ann", "/home")
	defer d.await(app).close()

	view := orExit(stream.WindowsOf[string, int](context.Background(), d.cl, app, "hourly"))
	defer view.Close()
	windows, _ := view.Get("ann")
	fmt.Println(windows[0].Start.Format("15:04"), windows[0].Value)
	// Output: 09:00 1
}

// Orders name their customer. When the customer moves, the order gets the new city.
func ExampleJoinForeign() {
	app := stream.New("shipping")
	orders := stream.From[string, string](app, "orders").Table("orders")
	cities := stream.From[string, string](app, "customers").Table("customers")
	customerOf := func(order string) (string, bool) {
		_, customer, ok := strings.Cut(order, " for ")
		return customer, ok
	}
	stream.JoinForeign(orders, cities, "parcels", customerOf, func(order string, city *string) (string, bool) {
		if city == nil {
			return "", false // an inner join
		}
		return order + " in " + *city, true
	}).Changes().To("out")

	d := newDemo("orders", "customers")
	d.send("customers", "09:00", "ann", "Oslo")
	d.send("orders", "09:01", "7", "book for ann")
	d.send("customers", "09:02", "ann", "Perth")
	d.run(app, 2)
	// Output:
	// 7 book for ann in Oslo
	// 7 book for ann in Perth
}

// Any function can look up any key.
func ExampleGlobal() {
	app := stream.New("visits")
	countries := stream.Global[string, string](app, "countries")
	visits := stream.From[string, string](app, "visits")
	stream.Map(visits, func(r stream.Record[string, string], emit func(string)) error {
		if name, found := countries.Get(r.Value); found {
			emit(name)
		}
		return nil
	}).To("out")

	d := newDemo("visits", "countries")
	d.send("visits", "09:00", "ann", "NZ")
	d.send("countries", "09:30", "NZ", "New Zealand")
	d.run(app, 1)
	// Output: ann New Zealand
}

// The second sale is reported late, and still gets the price of its time.
func ExampleStream_Versioned() {
	app := stream.New("till")
	prices := stream.From[string, string](app, "prices").Versioned("prices", 24*time.Hour)
	sales := stream.From[string, string](app, "sales")
	stream.Join(sales, prices, func(buyer string, price *string) (string, bool) {
		if price == nil {
			return "", false
		}
		return buyer + " pays " + *price, true
	}).To("out")

	d := newDemo("sales", "prices")
	d.send("prices", "09:00", "tea", "3")
	d.send("prices", "10:00", "tea", "4")
	d.send("sales", "10:30", "tea", "ann")
	d.send("sales", "09:30", "tea", "bob")
	d.run(app, 2)
	// Output:
	// tea ann pays 4
	// tea bob pays 3
}

// The customers were copied to their topic after the order was written.
func ExampleTable_LoadFirst() {
	app := stream.New("shipping")
	cities := stream.From[string, string](app, "customers").Table("customers").LoadFirst()
	orders := stream.From[string, string](app, "orders")
	stream.Join(orders, cities, func(order string, city *string) (string, bool) {
		if city == nil {
			return "", false
		}
		return order + " to " + *city, true
	}).To("out")

	d := newDemo("orders", "customers")
	d.send("orders", "09:00", "ann", "book")
	d.send("customers", "17:00", "ann", "Oslo")
	d.run(app, 1)
	// Output: ann book to Oslo
}
