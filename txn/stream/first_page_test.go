package stream_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/streamtest"
	"github.com/ottla-kafka/ottla/txn/stream"
)

type Order struct {
	ID    string
	Cents int64
	Paid  bool
}

type Customer struct{ Country string }

type Sale struct {
	Country string
	Cents   int64
}

func wordCount(ctx context.Context, cl *client.Client, mux *http.ServeMux) error {
	app := stream.New("wordcount")
	lines := stream.From[string, string](app, "lines")
	words := stream.Map(lines, func(r stream.Record[string, string], emit func(string)) error {
		for word := range strings.FieldsSeq(r.Value) {
			emit(word)
		}
		return nil
	})
	counts := stream.KeyBy(words, "words", strings.ToLower).Count("counts")
	counts.Changes().To("word-counts")

	view, err := counts.View(ctx, cl) // committed counts of all instances
	if err != nil {
		return err
	}
	defer view.Close()
	mux.HandleFunc("GET /count/{word}", func(w http.ResponseWriter, r *http.Request) {
		n, _ := view.Get(r.PathValue("word"))
		fmt.Fprintln(w, n)
	})
	return app.Run(ctx, cl)
}

func shop() *stream.App {
	app := stream.New("shop", stream.DeadLetter("shop-dead"))
	orders := stream.From[string, Order](app, "orders") // by customer
	customers := stream.From[string, Customer](app, "customers").Table("customers")

	sales := stream.Join(orders, customers, func(o Order, c *Customer) (Sale, bool) {
		if c == nil || !o.Paid {
			return Sale{}, false
		}
		return Sale{c.Country, o.Cents}, true
	})
	byCountry := stream.KeyBy(sales, "by-country", func(s Sale) string { return s.Country })
	hourly := stream.Windows{Size: time.Hour, Grace: time.Minute, Idle: time.Minute}
	stream.Window(byCountry, "revenue", hourly, func(sum int64, s Sale) int64 { return sum + s.Cents }).To("revenue")

	byID := stream.KeyBy(orders, "by-id", func(o Order) string { return o.ID })
	stream.Process(byID, "unpaid", remind).To("reminders")
	return app
}

func remind(r stream.Record[string, Order], s *stream.State[Order], emit func(Order)) error {
	switch {
	case s.Woke:
		emit(s.Value)
		s.Value = Order{}
	case r.Value.Paid:
		*s = stream.State[Order]{} // deletes state and timer
	default:
		s.Value, s.Wake = r.Value, r.Time.Add(30*time.Minute)
	}
	return nil
}

func TestReminder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := streamtest.Start(t, shop()) // a real broker, three partitions, two workers
		x.Send("orders", "c1", Order{ID: "7", Cents: 900})
		time.Sleep(31 * time.Minute)
		if got := streamtest.Read[string, Order](x, "reminders"); len(got) != 1 {
			t.Fatal(got)
		}
	})
}

func TestTwoInstancesCountAllWordsAndBothAnswerQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4, "lines", "word-counts")
		muxes := []*http.ServeMux{http.NewServeMux(), http.NewServeMux()}
		for _, mux := range muxes {
			c.launch(func(ctx context.Context, cl *client.Client) error { return wordCount(ctx, cl, mux) })
		}
		for i := range 250 {
			c.send("lines", fmt.Sprint(i), "To be or to")
			time.Sleep(50 * time.Millisecond) // the second instance gets its tasks meanwhile
		}
		time.Sleep(2 * time.Second)
		for _, mux := range muxes {
			for word, want := range map[string]string{"to": "500\n", "be": "250\n", "or": "250\n", "not": "0\n"} {
				w := httptest.NewRecorder()
				mux.ServeHTTP(w, httptest.NewRequest("GET", "/count/"+word, nil))
				require.Equal(t, want, w.Body.String(), word)
			}
		}
		require.Len(t, c.read("word-counts"), 1000)
		require.Empty(t, c.warnings())
	})
}

func TestStringListsStagesTopicsAndFormats(t *testing.T) {
	require.Equal(t, `application shop
stage 1
  reads  orders (string, JSON)
  reads  customers (string, JSON)
  keeps  shop-customers-changelog (string, JSON) as table
  writes shop-by-country-repartition (string, JSON)
  writes shop-by-id-repartition (string, JSON)
stage 2
  reads  shop-by-country-repartition (string, JSON)
  keeps  shop-revenue-changelog (string, int64) as window/3600000/3600000
  writes revenue (string, JSON)
stage 3
  reads  shop-by-id-repartition (string, JSON)
  keeps  shop-unpaid-changelog (string, JSON) as process
  keeps  shop-unpaid-timers-changelog (string, int64) as timers
  writes reminders (string, JSON)
dead letters shop-dead
`, shop().String())
}
