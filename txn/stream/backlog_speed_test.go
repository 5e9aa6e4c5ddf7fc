package stream_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
)

// A task that writes no rows says only once a second that it is caught up. The stream must not wait for that each time
// its queue is refilled.
func TestAQuietRepartitionTopicDoesNotSlowAnotherInput(t *testing.T) {
	const records, each = 1000, 10
	pad := strings.Repeat("x", 50_000)
	for _, live := range []bool{false, true} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			app := stream.New("app")
			var joined atomic.Int64
			rows := stream.From[string, string](app, "rows").Repartition("r").Table("rows")
			stream.Join(stream.From[string, string](app, "in"), rows, func(_ string, row *string) (string, bool) {
				if row != nil {
					joined.Add(1)
				}
				return "", false
			}).To("out")
			c.send("rows", "k", "row")
			if live {
				c.run(app)
			}
			time.Sleep(3 * time.Second)
			for range records / each { // 10 MB a second
				for range each {
					c.sendAt("in", "k", pad, time.Now())
				}
				time.Sleep(50 * time.Millisecond)
			}
			if !live {
				c.run(app)
			}
			time.Sleep(3 * time.Second)
			require.EqualValues(t, records, joined.Load(), "live: %t", live)
		})
	}
}
