package manual

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"
	_ "time/tzdata" // a system may lack the zones

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/streamtest"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire"
)

// The tests of this file run the blocks of streams-recipes.md.

type Visit struct {
	Page, User string
	At         time.Time
}

// startRecipe runs a recipe. It must count no record as late or out of order.
func startRecipe(t *testing.T, recipe func(*stream.Stream[string, Visit]) error) *streamtest.Test {
	app := stream.New("app", stream.EventTime(func(v Visit) time.Time { return v.At }))
	visits := stream.From[string, Visit](app, "visits")
	require.NoError(t, recipe(visits))
	x := streamtest.Start(t, app)
	t.Cleanup(func() {
		for _, task := range app.Status() {
			require.Zero(t, task.Dropped+task.OutOfOrder)
		}
	})
	return x
}

func visit(x *streamtest.Test, page, user string, age time.Duration) {
	x.SendAt(time.Now(), "visits", user, Visit{page, user, time.Now().Add(-age)})
}

func lastValues[V any](x *streamtest.Test, topic string) map[string]V {
	last := map[string]V{}
	for _, r := range streamtest.Read[string, V](x, topic) {
		last[r.Key] = r.Value
	}
	return last
}

func countDistinct(visits *stream.Stream[string, Visit]) error {
	type Pair struct{ Page, User string }
	pairs := stream.KeyBy(visits, "pairs", func(v Visit) Pair { return Pair{v.Page, v.User} })
	firsts := stream.MapValues(pairs.Count("visits").Changes(), func(p Pair, n int64) (string, bool) {
		return p.Page, n == 1 // only the user's first visit
	})
	byPage := stream.KeyBy(firsts, "pages", func(page string) string { return page })
	byPage.Count("users").Changes().To("users")
	return nil
}

func TestRecipeCountsDistinctValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := startRecipe(t, countDistinct)
		for i := range 60 {
			visit(x, "home", fmt.Sprint(i%7), 0)
			visit(x, "cart", fmt.Sprint(i%3), time.Duration(i%2)*time.Second)
		}
		require.Equal(t, map[string]int64{"home": 7, "cart": 3}, lastValues[int64](x, "users"))
	})
}

func findTopThree(visits *stream.Stream[string, Visit]) error {
	type Rank struct {
		Page   string
		Visits int64
	}
	minute := stream.Windows{Size: time.Minute, Grace: 5 * time.Second, Idle: 5 * time.Second}
	byPage := stream.KeyBy(visits, "pages", func(v Visit) string { return v.Page })
	counts := stream.Window(byPage, "counts", minute, func(n int64, _ Visit) int64 { return n + 1 })
	ranks := stream.MapValues(counts, func(page string, w stream.Windowed[int64]) (Rank, bool) {
		return Rank{page, w.Value}, true
	})

	all := stream.KeyBy(ranks, "all", func(Rank) string { return "top" })
	minute.Grace += minute.Idle // the counts of a minute come that long after its end
	stream.Window(all, "top", minute, func(top []Rank, r Rank) []Rank {
		top = append(top, r)
		slices.SortFunc(top, func(a, b Rank) int {
			return cmp.Or(cmp.Compare(b.Visits, a.Visits), cmp.Compare(a.Page, b.Page))
		})
		return top[:min(len(top), 3)]
	}).To("top")
	return nil
}

func TestRecipeFindsTheTopOfEachWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := startRecipe(t, findTopThree)
		for _, pages := range []string{"abcdeabcaba", "eeedddcbbaa"} {
			for i, page := range pages {
				visit(x, string(page), fmt.Sprint(i), 0)
				time.Sleep(5 * time.Second)
			}
			time.Sleep(5 * time.Second)
		}
		time.Sleep(20 * time.Second)

		tops := streamtest.Read[string, stream.Windowed[json.RawMessage]](x, "top")
		require.Len(t, tops, 2)
		const three = `[{"Page":%q,"Visits":%d},{"Page":%q,"Visits":%d},{"Page":%q,"Visits":%d}]`
		require.JSONEq(t, fmt.Sprintf(three, "a", 4, "b", 3, "c", 2), string(tops[0].Value.Value))
		require.JSONEq(t, fmt.Sprintf(three, "d", 3, "e", 3, "a", 2), string(tops[1].Value.Value))
	})
}

func countDays(visits *stream.Stream[string, Visit]) error {
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		return err
	}
	byDay := stream.KeyBy(visits, "days", func(v Visit) string { return v.At.In(zone).Format(time.DateOnly) })
	stream.Process(byDay, "daily", func(r stream.Record[string, Visit], s *stream.State[int64], emit func(int64)) error {
		if s.Woke {
			emit(s.Value)
			s.Value = 0 // deletes the state
			return nil
		}
		year, month, day := r.Value.At.In(zone).Date()
		midnight := time.Date(year, month, day+1, 0, 0, 0, 0, zone)
		if midnight.Day() == day { // in some zones, the clocks skip midnight
			midnight = midnight.Add(time.Hour)
		}
		s.Value, s.Wake = s.Value+1, midnight.Add(time.Minute) // a minute for slow producers
		return nil
	}).To("daily")
	return nil
}

// That day has 23 hours in Berlin, and ends at 22:00 UTC.
func TestRecipeEndsADayAtLocalMidnight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2000, 3, 26, 21, 59, 45, 0, time.UTC)))
		x := startRecipe(t, countDays)
		visit(x, "home", "ann", 0)
		time.Sleep(30 * time.Second)
		visit(x, "home", "ann", 0)
		visit(x, "home", "bob", 20*time.Second)
		require.Empty(t, lastValues[int64](x, "daily"))

		time.Sleep(time.Minute)
		require.Equal(t, map[string]int64{"2000-03-26": 2}, lastValues[int64](x, "daily"))
	})
}

func TestRecipeCountsADayThatIsLoadedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2000, 3, 10, 12, 0, 0, 0, time.UTC)))
		x := startRecipe(t, countDays)
		for range 5 {
			visit(x, "home", "ann", 24*time.Hour)
		}
		visit(x, "home", "ann", 0)
		time.Sleep(time.Minute)
		require.Equal(t, map[string]int64{"2000-03-09": 5}, lastValues[int64](x, "daily"))
	})
}

func keepLatest(visits *stream.Stream[string, Visit]) error {
	byUser := stream.KeyBy(visits, "users", func(v Visit) string { return v.User })
	stream.Fold(byUser, "latest", func(latest, v Visit) Visit {
		if v.At.Before(latest.At) {
			return latest
		}
		return v
	}).AnyOrder().Changes().To("latest")
	return nil
}

func TestRecipeKeepsTheRecordWithTheLatestTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := startRecipe(t, keepLatest)
		visit(x, "home", "ann", 2*time.Second)
		visit(x, "checkout", "ann", 0)
		visit(x, "cart", "ann", time.Second)
		require.Equal(t, "checkout", lastValues[Visit](x, "latest")["ann"].Page)
	})
}

func TestRecipeDeletesAUsersData(t *testing.T) {
	type Event struct {
		Cents  int64
		Forget bool
	}
	app := stream.New("shop", stream.InternalTopics(0, map[string]string{"max.compaction.lag.ms": "86400000"})) // a day
	events := stream.From[string, Event](app, "events")                                                         // the key is the user
	stream.Fold(events, "spent", func(sum *int64, e Event) *int64 {
		switch {
		case e.Forget:
			return nil // deletes the row, and sends a tombstone
		case sum == nil:
			return &e.Cents
		}
		return new(*sum + e.Cents)
	}).Expire(90 * 24 * time.Hour).Changes().To("spent")

	synctest.Test(t, func(t *testing.T) {
		x := streamtest.Start(t, app, fakebroker.Topic("events", 1))
		send := func(daysAgo int, user string, e Event) map[string]*int64 {
			x.SendAt(time.Now().AddDate(0, 0, -daysAgo), "events", user, e)
			return lastValues[*int64](x, "spent")
		}
		send(100, "late", Event{Cents: 1})
		send(3, "ann", Event{Cents: 100})
		require.Equal(t, new(int64(300)), send(3, "ann", Event{Cents: 200})["ann"])
		send(2, "ann", Event{Forget: true})
		require.Equal(t, map[string]*int64{"ann": nil, "late": nil, "bob": new(int64(5))}, send(0, "bob", Event{Cents: 5}))

		// A day of a running application is slow even in virtual time, so the test shortens the lag that the recipe has set.
		cl, err := client.New(client.Cluster(x.Cluster), client.Logger(nil))
		require.NoError(t, err)
		defer cl.Close()
		configs, err := admin.New(cl).DescribeConfigs(t.Context(), admin.TopicConfigs("shop-spent-changelog"))
		require.NoError(t, err)
		lag, _ := configs[0].Get("max.compaction.lag.ms")
		require.Equal(t, "86400000", lag)
		_, err = admin.New(cl).EnsureTopics(t.Context(), []admin.NewTopic{{Name: "shop-spent-changelog",
			Configs: map[string]string{"max.compaction.lag.ms": "10000"}}})
		require.NoError(t, err)

		time.Sleep(20 * time.Second)
		send(0, "bob", Event{Cents: 5}) // rolls the segment that has the tombstones
		time.Sleep(time.Minute)         // for the log cleaner
		for _, r := range streamtest.Read[string, *int64](x, "shop-spent-changelog") {
			require.Equal(t, r.Key != "bob", r.Null, r.Key)
		}
	})
}

func serveQueries(ctx context.Context, cl *client.Client, mux *http.ServeMux) error {
	app := stream.New("app")
	counts := stream.From[string, string](app, "visits").Count("counts")
	view, err := counts.View(ctx, cl) // returns when it has all rows
	if err != nil {
		return err
	}
	defer view.Close()
	mux.HandleFunc("GET /visits/{user}", func(w http.ResponseWriter, r *http.Request) {
		n, _ := view.Get(r.PathValue("user"))
		fmt.Fprint(w, n)
	})
	mux.HandleFunc("GET /started", func(w http.ResponseWriter, _ *http.Request) { // the startup probe
		if !app.Ready() {
			http.Error(w, "not started", http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /ready", func(http.ResponseWriter, *http.Request) {}) // the readiness probe
	return app.Run(ctx, cl)
}

func TestRecipeStaysReadyWhileAnotherProcessLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("visits", 2))
		cl, err := client.New(client.Cluster(k), client.Logger(nil))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		_, err = p.Send(t.Context(), producer.Record{Topic: "visits", Key: []byte("ann"), Value: []byte("home")})
		require.NoError(t, err)

		mux, ended := http.NewServeMux(), make(chan error, 2)
		get := func(path string) *httptest.ResponseRecorder {
			w := httptest.NewRecorder()
			mux.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
			return w
		}
		leaving, leave := context.WithCancel(t.Context())
		go func() { ended <- serveQueries(leaving, cl, http.NewServeMux()) }()
		go func() { ended <- serveQueries(t.Context(), cl, mux) }() // ends with the client
		time.Sleep(20 * time.Second)
		require.Equal(t, http.StatusOK, get("/started").Code)

		k.Inject(fault.On(wire.KeyListOffsets).Delay(3 * time.Second)) // a restore takes a while
		leave()
		require.ErrorIs(t, <-ended, context.Canceled)
		var started []int
		for range 20 {
			time.Sleep(time.Second)
			started = append(started, get("/started").Code)
			require.Equal(t, http.StatusOK, get("/ready").Code)
			require.Equal(t, "1", get("/visits/ann").Body.String())
		}
		require.Contains(t, started, http.StatusServiceUnavailable)
		require.Equal(t, http.StatusOK, get("/started").Code)
	})
}
