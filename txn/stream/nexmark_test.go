package stream_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These are the queries of the Nexmark benchmark that have windows: 5, 7, 8 and 11. Each is compared with a plain loop.

// auctionEvent is a new person, a new auction, or a bid.
type auctionEvent struct {
	Kind            string
	Person, Auction string
	Price           int
	At              int64 // milliseconds after the start
}

type auctionEvents = *stream.Stream[string, auctionEvent]

const (
	nexmarkSize, nexmarkStep, nexmarkGap = 4000, 2000, 500
	nexmarkLength                        = 20_000
)

func drawAuctionEvents() (events []auctionEvent) {
	random := rand.New(rand.NewPCG(1, 2))
	for at := int64(0); at < nexmarkLength; at += 1 + random.Int64N(60) {
		kind := []string{"person", "auction", "bid", "bid", "bid"}[random.IntN(5)]
		events = append(events, auctionEvent{kind, fmt.Sprint("p", random.IntN(12)), fmt.Sprint("a", random.IntN(8)),
			1 + random.IntN(1000), at})
	}
	return events
}

// nexmarkApp writes the result of each window as "query key start=value".
func nexmarkApp(grace time.Duration, start time.Time) *stream.App {
	app := stream.New("app")
	events := stream.From[string, auctionEvent](app, "in")
	bids := events.Filter(func(e auctionEvent) bool { return e.Kind == "bid" })
	windows := func(size, step time.Duration) stream.Windows {
		return stream.Windows{Size: size * ms, Step: step * ms, Grace: grace, Idle: time.Second}
	}
	count := func(n int, _ auctionEvent) int { return n + 1 }
	byPerson := func(s auctionEvents, name string) auctionEvents {
		return stream.KeyBy(s, name, func(e auctionEvent) string { return e.Person })
	}
	write := func(query string, s *stream.Stream[string, stream.Windowed[int]]) {
		stream.KeyBy(stream.MapValues(s, func(key string, w stream.Windowed[int]) (string, bool) {
			return fmt.Sprint(query, " ", key, " ", w.Start.Sub(start).Milliseconds(), "=", w.Value), true
		}), query+"-out", func(string) string { return "" }).To("out")
	}

	// The second window of query 5 keeps its default Grace, which covers the delay of the first.
	type windowedCount = stream.Windowed[int]
	byAuction := stream.KeyBy(bids, "auctions", func(e auctionEvent) string { return e.Auction })
	counts := stream.Window(byAuction, "counts", windows(nexmarkSize, nexmarkStep), count)
	byStart := stream.KeyBy(counts, "starts", func(w windowedCount) string { return fmt.Sprint(w.Start.Sub(start).Milliseconds()) })
	write("q5", stream.Window(byStart, "hottest", stream.Windows{Size: time.Minute, Idle: time.Second},
		func(most int, w windowedCount) int { return max(most, w.Value) }))

	all := stream.KeyBy(bids, "all", func(auctionEvent) string { return "all" })
	write("q7", stream.Window(all, "highest", windows(nexmarkSize, 0), func(most int, e auctionEvent) int { return max(most, e.Price) }))

	sellers := byPerson(events.Filter(func(e auctionEvent) bool { return e.Kind != "bid" }), "sellers")
	kinds := stream.Window(sellers, "kinds", windows(nexmarkSize, 0), func(seen int, e auctionEvent) int { return seen | e.bit() })
	write("q8", kinds.Filter(func(w windowedCount) bool { return w.Value == 3 }))

	write("q11", stream.Sessions(byPerson(bids, "bidders"), "sessions", windows(nexmarkGap, 0), count, sumOf))
	return app
}

func (e auctionEvent) bit() int { return map[string]int{"person": 1, "auction": 2}[e.Kind] }

func nexmarkResults(events []auctionEvent) (lines []string) {
	results, counts, session := map[string]int{}, map[string]int{}, map[string][2]int64{}
	for _, e := range events {
		tumbling := e.At / nexmarkSize * nexmarkSize
		if e.Kind != "bid" {
			results[fmt.Sprint("q8 ", e.Person, " ", tumbling)] |= e.bit()
			continue
		}
		for start := e.At / nexmarkStep * nexmarkStep; start > e.At-nexmarkSize; start -= nexmarkStep {
			counts[fmt.Sprint(e.Auction, " ", start)]++
			q5 := fmt.Sprint("q5 ", start, " 0")
			results[q5] = max(results[q5], counts[fmt.Sprint(e.Auction, " ", start)])
		}
		q7 := fmt.Sprint("q7 all ", tumbling)
		results[q7] = max(results[q7], e.Price)

		bounds, isOpen := session[e.Person]
		if !isOpen || e.At-bounds[1] > nexmarkGap {
			bounds[0] = e.At
		}
		session[e.Person] = [2]int64{bounds[0], e.At}
		results[fmt.Sprint("q11 ", e.Person, " ", bounds[0])]++
	}

	maps.DeleteFunc(results, func(name string, value int) bool { return name[:2] == "q8" && value != 3 })
	for name, value := range results {
		lines = append(lines, fmt.Sprint("=", name, "=", value))
	}
	slices.Sort(lines)
	return lines
}

func TestTheNexmarkQueriesGiveTheResultsOfAPlainLoop(t *testing.T) {
	wiretest.LongTest(t)
	events := drawAuctionEvents()
	for name, test := range map[string]struct {
		grace time.Duration
		lag   time.Duration // of every second record
	}{"NoGrace": {stream.NoGrace, 0}, "the default, with a slow producer": {0, time.Second}} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, func(t *testing.T, c *cluster) {
				start := time.Now().Truncate(time.Minute).Add(time.Minute)
				c.run(nexmarkApp(test.grace, start))
				for i, e := range events {
					at := start.Add(time.Duration(e.At) * ms)
					time.AfterFunc(time.Until(at)+time.Duration(i%2)*test.lag, func() { c.sendAt("in", fmt.Sprint(i), e, at) })
				}
				time.Sleep(time.Until(start) + 2*time.Minute)
				require.Equal(t, nexmarkResults(events), c.lines("out"))
			})
		})
	}
}
