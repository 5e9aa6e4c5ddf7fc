package stream_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/txn/stream"
)

const replayed = "processes records that are over seven days old"

// withShortRetention calls f with a cluster whose offsets expire after ten minutes.
func withShortRetention(t *testing.T, f func(t *testing.T, c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		f(t, newClusterWith(t, []fakebroker.Option{fakebroker.Config("log.retention.ms", "-1"),
			fakebroker.Config("offsets.retention.minutes", "10"),
			fakebroker.Config("offsets.retention.check.interval.ms", "10000")}, 1, "in", "out"))
	})
}

func copier(opts ...stream.Option) *stream.App {
	app := stream.New("app", opts...)
	stream.From[string, string](app, "in").To("out")
	return app
}

func lastMonth() time.Time { return time.Now().AddDate(0, 0, -30) }

func TestAStartWithoutOffsetsOnOldRecordsWarns(t *testing.T) {
	withShortRetention(t, func(t *testing.T, c *cluster) {
		for range 30 {
			c.sendAt("in", "k", "old", lastMonth())
		}
		c.send("in", "k", "young")
		for _, run := range []struct {
			after            time.Duration
			warnings, output int
		}{{0, 1, 31}, {time.Minute, 1, 31}, {12 * time.Minute, 2, 62}} {
			time.Sleep(run.after)
			p := c.run(copier())
			time.Sleep(10 * time.Second)
			require.NoError(t, p.cl.Live())
			require.NoError(t, p.cl.Ready(t.Context()))
			_ = p.stop()
			require.Len(t, c.log.Lines("level=WARN", replayed, "records=30"), run.warnings)
			require.Len(t, c.read("out"), run.output)
		}
	})
}

func TestOldRecordsThatAreNoReplayCauseNoWarning(t *testing.T) {
	for name, test := range map[string]struct {
		opts   []stream.Option
		before time.Duration // the age of a record from before the start; zero for none
	}{
		"empty":   {},
		"young":   {before: 6 * 24 * time.Hour},
		"skipped": {[]stream.Option{stream.StartAt(consumer.Latest, "in")}, 30 * 24 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			withShortRetention(t, func(t *testing.T, c *cluster) {
				if test.before > 0 {
					c.sendAt("in", "k", "before", time.Now().Add(-test.before))
				}
				p := c.run(copier(test.opts...))
				time.Sleep(10 * time.Second)
				c.sendAt("in", "k", "imported", lastMonth())
				time.Sleep(5 * time.Second)
				_ = p.stop()
				require.Contains(t, c.lines("out"), "k=imported")
				require.Empty(t, c.log.Lines(replayed))
			})
		})
	}
}
