package stream_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/streamtest"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

type textTable = *stream.Table[string, string]

func textsOf(app *stream.App, topic string) *stream.Stream[string, string] {
	return stream.From[string, string](app, topic)
}

// ownerOf reads an order, such as "book for ann".
func ownerOf(order string) (string, bool) {
	_, customer, ok := strings.Cut(order, " for ")
	return customer, ok
}

func inner(v string, row *string) (string, bool) {
	if row == nil {
		return "", false
	}
	return v + ", " + *row, true
}

func enriched(app *stream.App, f func(string, *string) (string, bool)) textTable {
	orders, customers := textsOf(app, "orders").Table("orders"), textsOf(app, "customers").Table("customers")
	return stream.JoinForeign(orders, customers, "enriched", ownerOf, f)
}

// table returns the rows that the records of a topic build.
func (c *cluster) table(topic string) map[string]string {
	rows := map[string]string{}
	for _, r := range c.read(topic) {
		rows[string(r.Key)] = string(r.Value)
		if r.Value == nil {
			delete(rows, string(r.Key))
		}
	}
	return rows
}

func TestAPanicInJoinForeignFailsOnlyItsPair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, "orders", "customers", "out", "dead")
		app := stream.New("app", stream.DeadLetter("dead"), stream.RecoverPanics())
		enriched(app, func(order string, customer *string) (string, bool) {
			if customer != nil && order+*customer == "pen for annPerth" {
				panic("no pens there")
			}
			return inner(order, customer)
		}).Changes().To("out")
		c.send("customers", "ann", "Oslo")
		c.send("orders", "1", "book for ann")
		c.send("orders", "2", "pen for ann")
		p := c.run(app)
		time.Sleep(20 * time.Second)
		c.send("customers", "ann", "Perth")
		time.Sleep(20 * time.Second)
		require.Equal(t, map[string]string{"1": "book for ann, Perth", "2": "pen for ann, Oslo"}, c.table("out"))
		letters := c.read("dead")
		require.Len(t, letters, 1)
		require.Equal(t, "2", string(letters[0].Key))

		c.send("orders", "2", "ink for ann")
		c.send("orders", "1", nil)
		time.Sleep(10 * time.Minute)
		require.Equal(t, map[string]string{"2": "ink for ann, Perth"}, c.table("out"))
		require.Len(t, c.table("app-enriched-versions-changelog"), 1)
		require.Empty(t, p.cl.Health(t.Context()).Problems)
		require.Len(t, c.warnings(), 1, "only that about the dead letter")
	})
}

// The pair comes among the first responses to the change, or among those of a later transaction.
func TestAPairThatIsTooLargeFailsOnlyItself(t *testing.T) {
	wiretest.LongTest(t)
	for _, small := range []int{3, 350} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 2, "orders", "customers", "out", "dead")
			app := stream.New("app", stream.DeadLetter("dead"))
			enriched(app, func(_ string, city *string) (string, bool) { return (*city)[:4], true }).Changes().To("out")
			c.send("customers", "ann", "Oslo")
			want := map[string]string{"big": "Oslo", "huge": "Oslo", "large": "Rome"}
			for n := range small {
				c.sendAt("orders", fmt.Sprint(n), "book for ann", time.Now())
				want[fmt.Sprint(n)] = "Rome"
			}
			for key, size := range map[string]int{"big": 1_045_000, "huge": 1_045_000, "large": 500_000} {
				c.send("orders", key, strings.Repeat("x", size)+" for ann")
			}
			c.run(app)
			time.Sleep(20 * time.Second)
			c.send("customers", "ann", "Rome"+strings.Repeat(".", 5000))
			time.Sleep(30 * time.Second)
			require.Equal(t, want, c.table("out"))
			var failed []string
			for _, letter := range c.read("dead") {
				failed = append(failed, string(letter.Key))
			}
			require.ElementsMatch(t, []string{"big", "huge"}, failed)
			require.Len(t, c.table("app-enriched-pairs-changelog"), len(want), "no cursor is left")
		})
	}
}

// The result feeds Regroup, a second JoinForeign, and a join with its own first table, which makes a cycle of stages.
func TestJoinForeignFeedsOtherOperators(t *testing.T) {
	wiretest.LongTest(t)
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app", decimal)
		orders, customers := textsOf(app, "orders").Table("orders"), textsOf(app, "customers").Table("customers")
		cities := stream.JoinForeign(orders, customers, "cities", ownerOf, func(_ string, city *string) (string, bool) {
			if city == nil {
				return "", false
			}
			return *city, true
		})
		itself := func(city string) string { return city }
		stream.Regroup(cities, "by-city", itself, func(n int64, _ string) int64 { return n + 1 },
			func(n int64, _ string) int64 { return n - 1 }).Changes().To("counts")
		places := stream.JoinForeign(cities, textsOf(app, "countries").Table("countries"), "places",
			func(city string) (string, bool) { return city, true }, inner)
		stream.JoinTables(orders, places, "both", func(order, place *string) (string, bool) {
			if order == nil {
				return "", false
			}
			return inner(*order, place)
		}).Changes().To("out")

		c := newCluster(t, 3, "orders", "out", "counts")
		c.create("customers", 2)
		c.create("countries", 4)
		c.run(app)
		for _, r := range [][3]string{{"orders", "1", "book for ann"}, {"orders", "2", "pen for bob"},
			{"customers", "ann", "Oslo"}, {"customers", "bob", "Perth"}, {"countries", "Oslo", "NO"},
			{"countries", "Perth", "AU"}, {"orders", "3", "ink for ann"}, {"orders", "1", "book for bob"},
			{"countries", "Perth", "UK"}} {
			c.send(r[0], r[1], r[2])
			time.Sleep(700 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		require.Equal(t, map[string]string{"1": "book for bob, Perth, UK", "2": "pen for bob, Perth, UK",
			"3": "ink for ann, Oslo, NO"}, c.table("out"))
		require.Equal(t, map[string]string{"Oslo": "1", "Perth": "2"}, c.table("counts"))
		require.Len(t, c.warnings(), 1)
		require.Contains(t, c.warnings()[0], "a stage reads what it has written")
	})
}

func (c *cluster) create(topic string, partitions int) {
	require.NoError(c.t, c.CreateTopic(c.t.Context(), fakebroker.TopicSpec{Name: topic, Partitions: partitions}))
}

func TestJoinForeignIsAddedOnlyWhereItMissesNothing(t *testing.T) {
	version := func(tables ...string) *stream.App {
		app := stream.New("app")
		for _, name := range tables {
			textsOf(app, name).Table(name)
		}
		if len(tables) == 0 {
			enriched(app, inner).Changes().To("out")
		}
		return app
	}
	start := func(t *testing.T) (*cluster, func(*stream.App)) {
		c := newCluster(t, 2, "orders", "customers", "out")
		c.send("customers", "ann", "Oslo")
		c.send("orders", "1", "book for ann")
		return c, func(app *stream.App) {
			p := c.run(app)
			time.Sleep(20 * time.Second)
			require.ErrorIs(t, p.stop(), context.Canceled)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		c, run := start(t)
		run(version("orders", "customers"))
		require.ErrorContains(t, c.run(version()).failure(t), `follows the table "orders", which already has rows`)
	})
	synctest.Test(t, func(t *testing.T) {
		c, run := start(t)
		run(version("customers"))
		run(version())
		require.Equal(t, map[string]string{"1": "book for ann, Oslo"}, c.table("out"))

		c.send("customers", "ann", "Perth")
		run(version("customers"))
		require.ErrorContains(t, c.run(version()).failure(t), `follows the table "customers", which already has rows`)
	})
}

// The table of the results is not new then, but the copy of the first table is.
func TestJoinForeignDoesNotTakeOverTheNameOfATable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, "orders", "customers")
		c.send("orders", "1", "book for ann")
		app := stream.New("app")
		textsOf(app, "customers").Table("customers")
		stream.MapTable(textsOf(app, "orders").Table("orders"), "enriched", func(_, v string) (string, bool) {
			return v, true
		})
		c.runFor(app, 10*time.Second)
		app = stream.New("app")
		enriched(app, inner)
		require.ErrorContains(t, c.run(app).failure(t), `follows the table "orders", which already has rows`)
	})
}

func lookingUp(app *stream.App) *stream.GlobalTable[string, string] {
	customers := stream.Global[string, string](app, "customers")
	stream.Map(textsOf(app, "orders"), func(r stream.Record[string, string], emit func(string)) error {
		owner, _ := ownerOf(r.Value)
		city, _ := customers.Get(owner)
		emit(city)
		return nil
	}).To("out")
	return customers
}

func TestAGlobalTableIsLoadedFirstAndOutlivesOneOfTwoRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, "orders", "out")
		slowly := func(_ string, _ consumer.Headers, data []byte) (string, error) {
			time.Sleep(10 * time.Second)
			return string(data), nil
		}
		app := stream.New("app", stream.Codec(producer.String, slowly, "customers"))
		customers := lookingUp(app)
		require.Contains(t, app.String(), "global table customers (Codec, Codec)\n")
		require.ErrorContains(t, c.run(app).failure(t), `the topic "customers" of a global table does not exist`)
		_, found := customers.Get("ann")
		require.False(t, found)

		c.create("customers", 5)
		c.send("orders", "1", "book for ann")
		c.send("customers", "ann", "Oslo")
		first := c.run(app)
		time.Sleep(time.Minute)
		second := c.run(app)
		time.Sleep(time.Minute)
		require.ErrorIs(t, first.stop(), context.Canceled)
		c.send("customers", "ann", "Perth")
		time.Sleep(time.Minute)
		c.send("orders", "2", "pen for ann")
		time.Sleep(time.Minute)
		require.Equal(t, []string{"1=Oslo", "2=Perth"}, c.lines("out"))
		require.Empty(t, second.cl.Health(t.Context()).Problems)
	})
}

func TestABadRowOfAGlobalTableIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "orders", "customers", "out")
		picky := func(_ string, _ consumer.Headers, data []byte) (string, error) {
			if string(data) == "bad" {
				panic("cannot read it")
			}
			return string(data), nil
		}
		app := stream.New("app", stream.RecoverPanics(), stream.Codec(producer.String, picky, "customers"))
		lookingUp(app)
		p := c.run(app)
		time.Sleep(10 * time.Second)
		c.send("customers", "ann", "bad")
		time.Sleep(10 * time.Second)
		require.Contains(t, fmt.Sprint(c.warnings()), "cannot read it")
		require.True(t, p.cl.Health(t.Context()).OK, "the other rows can be looked up")
		require.ErrorIs(t, p.stop(), context.Canceled)

		err := c.run(app).failure(t)
		require.True(t, errors.As(err, new(*consumer.DecodeError)), "%v", err)
		c.send("customers", "ann", nil)
		p = c.run(app)
		time.Sleep(10 * time.Second)
		require.True(t, p.isRunning())
	})
}

func TestStreamtestSendsToAGlobalTableInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slowly := func(_ string, _ consumer.Headers, data []byte) (string, error) {
			time.Sleep(time.Second)
			return string(data), nil
		}
		app := stream.New("app", stream.Codec(producer.String, slowly, "customers"))
		lookingUp(app)
		x := streamtest.Start(t, app)
		x.Send("customers", "ann", "Oslo")
		x.Send("orders", "1", "book for ann")
		require.Equal(t, "Oslo", streamtest.Read[string, string](x, "out")[0].Value)
	})
}

func TestATableLoadsFirstOnlyOnce(t *testing.T) {
	wiretest.LongTest(t)
	quick := []string{"", "orders customers"}
	for _, repartitioned := range wiretest.Effort(t, quick, append(quick, "orders", "customers")) {
		synctest.Test(t, func(t *testing.T) {
			build := func() *stream.App {
				app := stream.New("app")
				from := func(topic string) *stream.Stream[string, string] {
					if strings.Contains(repartitioned, topic) {
						return textsOf(app, topic).Repartition(topic)
					}
					return textsOf(app, topic)
				}
				stream.Join(from("orders"), from("customers").Table("customers").LoadFirst(), inner).To("out")
				return app
			}
			c := newCluster(t, 3, "orders", "customers", "out")
			var want []string
			for n := range 20 {
				c.sendAt("orders", fmt.Sprint("c", n), "book", time.Now().Add(-time.Hour))
				c.send("customers", fmt.Sprint("c", n), "Oslo")
				want = append(want, fmt.Sprint("c", n, "=book, Oslo"))
			}
			p := c.run(build())
			time.Sleep(30 * time.Second)
			require.ElementsMatch(t, want, c.lines("out"), repartitioned)
			require.ErrorIs(t, p.stop(), context.Canceled)

			c.send("orders", "c1", "pen")
			time.Sleep(time.Second)
			c.send("customers", "c1", "Perth")
			p = c.run(build())
			time.Sleep(10 * time.Minute)
			if repartitioned == "" {
				require.ElementsMatch(t, append(want, "c1=pen, Oslo"), c.lines("out"), "in the order of their times")
			}
			require.Empty(t, c.warnings())
			require.Empty(t, p.cl.Health(t.Context()).Problems)
		})
	}
}

func TestATableThatCannotLoadFirstIsRefused(t *testing.T) {
	app := stream.New("app")
	orders := textsOf(app, "orders")
	stream.Join(orders, orders.Table("same").LoadFirst(), inner)
	stream.Join(orders, orders.Repartition("again").Table("later").LoadFirst(), inner)
	self := func(v string) string { return v }
	regrouped := stream.Regroup(textsOf(app, "rows").Table("early").LoadFirst(), "regrouped", self, concat, concat)
	stream.Join(textsOf(app, "visits"), regrouped, inner)
	err := app.Run(t.Context(), nil)
	require.ErrorContains(t, err, "nothing would wait for Table early")
	require.ErrorContains(t, err, `Join with same cannot wait for its table, because its topic "orders" also fills`)
	require.ErrorContains(t, err, "Table later cannot load first")
}

func TestARepartitionedTableKeepsItsTurnsBesideLoadFirst(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := stream.New("app")
		inner := func(v string, row *string) (string, bool) { return v, row != nil }
		prices := stream.From[string, string](app, "rows")
		stream.Window(prices, "w", stream.Windows{Size: time.Hour}, one)
		customers := stream.From[string, string](app, "dead").Table("customers").LoadFirst()
		known := stream.Join(stream.From[string, string](app, "in"), customers, inner)
		stream.Join(known, prices.Repartition("r").Table("prices"), inner).To("out")
		c.send("dead", "k", "customer")
		for i := range 20 {
			if i == 15 {
				c.send("rows", "k", "price")
				time.Sleep(time.Second)
			}
			c.send("in", "k", "order")
			time.Sleep(time.Second)
		}
		// An open transaction makes the load take a while.
		session, err := txn.New(t.Context(), c.cl, "open")
		require.NoError(t, err)
		defer session.Close()
		tx, err := session.Begin(t.Context())
		require.NoError(t, err)
		_, err = tx.Send(t.Context(), keyed("dead", "open", "customer"))
		require.NoError(t, err)
		c.run(app)
		time.Sleep(5 * time.Second)
		require.NoError(t, tx.Abort(t.Context()))
		time.Sleep(10 * time.Second)
		require.Len(t, c.read("out"), 5)
	})
}
