package distance

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// inVirtualTime calls f with a new cluster of built-in brokers.
func inVirtualTime(t *testing.T, brokers, partitions int, f func(*world, *fakebroker.Net)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		k := fakebroker.Start(t, fakebroker.Brokers(brokers),
			fakebroker.Topic("in", partitions), fakebroker.Topic("out", partitions))
		f(&world{t: t, ctx: ctx, seeds: k.Addrs(), dial: k.DialContext, in: "in", out: "out"}, k.Net())
	})
}

// at returns the time that a client needs for the row at a round trip.
func (r row) at(t *testing.T, roundTrip time.Duration, do work) (took time.Duration) {
	inVirtualTime(t, r.brokers, r.partitions, func(w *world, network *fakebroker.Net) {
		w.time(warmCoordinators, 0)
		if r.before != nil {
			w.time(r.before, r.size())
		}
		far := network.Delay(roundTrip/2, fakebroker.Clients)
		took = w.time(func(w *world, n int) error {
			defer far.Heal() // franz-go waits on mutexes while it closes, so time must not have to pass
			return do(w, n)
		}, r.size())
	})
	return took
}

func TestRoundTrips(t *testing.T) {
	trips := []time.Duration{20 * time.Millisecond}
	if *full {
		trips = []time.Duration{2 * time.Millisecond, 20 * time.Millisecond, 100 * time.Millisecond}
	}
	head := []string{"work"}
	var lines [][]string
	for _, r := range rows {
		lines = append(lines, []string{r.title})
	}
	for _, trip := range trips {
		t.Run(trip.String(), func(t *testing.T) {
			head = append(head, "round trip of "+trip.String())
			for i, r := range rows {
				cell := ""
				t.Run(r.name, func(t *testing.T) {
					cell = r.compare(func(do work) time.Duration { return r.at(t, trip, do) })
				})
				lines[i] = append(lines[i], cell)
			}
		})
	}
	printTable("Milliseconds of virtual time, Ottla / franz-go:", head, lines)
}
