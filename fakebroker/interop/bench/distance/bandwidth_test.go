package distance

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// A backlog is what its link carries in backlogTime. The brokers keep it in memory, so it has at most maxBacklog bytes.
const (
	backlogTime = 60 * time.Second
	maxBacklog  = 400_000_000
)

// link is the connection that all clients share.
type link struct {
	name, title    string
	bytesPerSecond int
}

var links = []link{{"8kB", "8 kB/s", 8000}, {"1MB", "1 MB/s", 1_000_000}, {"100MB", "100 MB/s", 100_000_000}}

// backlog returns a number of records, and the time that the link needs for their keys and values alone.
func (l link) backlog() (records int, least time.Duration) {
	bytes := min(l.bytesPerSecond*int(backlogTime.Seconds()), maxBacklog)
	if !*full {
		bytes = min(bytes, 1_000_000)
	}
	records = bytes / len(value)
	payload := records * len(value)
	for i := range records {
		payload += len(key(i))
	}
	return records, time.Duration(float64(payload) / float64(l.bytesPerSecond) * float64(time.Second))
}

// transfer writes records over the link, and reads those that were acknowledged.
func (l link) transfer(t *testing.T, records int) (writing, reading time.Duration, failed int) {
	inVirtualTime(t, 3, 12, func(w *world, network *fakebroker.Net) {
		network.Delay(10*time.Millisecond, fakebroker.Clients)
		network.Bandwidth(l.bytesPerSecond, fakebroker.Clients)
		var got results
		writing = w.time(func(w *world, n int) error { return w.submit(n, &got) }, records)
		assert.NoError(t, got.check(records))
		failed = records - got.acked
		if got.acked > 0 {
			reading = w.time(ourLoop, got.acked)
		}
	})
	return writing, reading, failed
}

func TestBandwidth(t *testing.T) {
	var lines [][]string
	for _, l := range links {
		t.Run(l.name, func(t *testing.T) {
			records, least := l.backlog()
			var writing, reading []time.Duration
			failed := 0
			for range max(*rounds, 1) {
				wrote, read, lost := l.transfer(t, records)
				writing, reading = append(writing, wrote), append(reading, read)
				failed = max(failed, lost)
			}
			share := func(took []time.Duration) string {
				if failed > 0 { // the backlog has not crossed the link
					return "-"
				}
				return fmt.Sprintf("%.0f %%", 100*float64(least)/float64(median(took)))
			}
			backlog := fmt.Sprintf("%d records, %v", records, least.Round(time.Second))
			lines = append(lines, []string{l.title, backlog, share(writing), share(reading), strconv.Itoa(failed)})
		})
	}
	printTable("The share of the bandwidth that Ottla uses:",
		[]string{"link", "backlog", "writing", "reading", "failed records"}, lines)
}
