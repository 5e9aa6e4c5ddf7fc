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
	opts := []fakebroker.Option{fakebroker.Topic("out", 1), fakebroker.Config("group.initial.rebalance.delay.ms", "0")}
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
	c := orExit(consumer.New(d.cl, consumer.Topics("out"), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted)))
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
