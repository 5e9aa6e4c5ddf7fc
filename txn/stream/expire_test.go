package stream_test

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/streamtest"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// timeline returns the results in a topic as "key=value@minutes".
func timeline[V any](x *streamtest.Test, topic string, since time.Time) (list []string) {
	for _, r := range streamtest.Read[string, V](x, topic) {
		value := fmt.Sprint(r.Value)
		if r.Null {
			value = "null"
		}
		list = append(list, fmt.Sprint(r.Key, "=", value, "@", r.Time.Sub(since).Minutes()))
	}
	return list
}

func onePartition(topics ...string) (opts []fakebroker.Option) {
	for _, topic := range topics {
		opts = append(opts, fakebroker.Topic(topic, 1))
	}
	return opts
}

// yesterday returns a time in the past, and a function that adds minutes to it.
func yesterday() (time.Time, func(int) time.Time) {
	begin := time.Now().Add(-24 * time.Hour)
	return begin, func(n int) time.Time { return begin.Add(time.Duration(n) * time.Minute) }
}

func TestExpiredRowsLeaveTheTablesThatFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app")
		counts := stream.From[string, string](app, "in").Count("counts").Expire(10 * time.Minute)
		counts.Changes().To("counts")
		busy := stream.MapTable(counts, "busy", func(_ string, n int64) (int64, bool) { return n, n > 1 })
		busy.Changes().To("busy")
		add := func(sum, n int64) int64 { return sum + n }
		remove := func(sum, n int64) int64 { return sum - n }
		stream.Regroup(busy, "all", func(int64) string { return "all" }, add, remove).Changes().To("all")
		x := streamtest.Start(t, app, onePartition("in", "counts", "busy", "all")...)
		begin, minute := yesterday()
		x.SendAt(minute(0), "in", "a", "")
		x.SendAt(minute(1), "in", "b", "")
		x.SendAt(minute(9), "in", "a", "")
		x.Restart(app)
		x.SendAt(minute(19), "in", "a", "")
		require.Equal(t, []string{"a=1@0", "b=1@1", "a=2@9", "b=null@11", "a=null@19", "a=1@19"},
			timeline[int64](x, "counts", begin))
		require.Equal(t, []string{"a=2@9", "a=null@19"}, timeline[int64](x, "busy", begin))
		require.Equal(t, []string{"all=2@9", "all=0@19"}, timeline[int64](x, "all", begin))
	})
}

func TestARecordOutOfOrderDoesNotShortenTheLifeOfItsRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app")
		stream.From[string, string](app, "in").Table("rows").Expire(10 * time.Minute).Changes().To("out")
		x := streamtest.Start(t, app, onePartition("in", "out")...)
		begin, minute := yesterday()
		x.SendAt(minute(20), "in", "a", "1")
		x.SendAt(minute(5), "in", "a", "2")
		x.Restart(app)
		x.SendAt(minute(29), "in", "b", "3")
		x.SendAt(minute(30), "in", "b", "4")
		require.Equal(t, []string{"a=1@20", "a=2@5", "b=3@29", "a=null@30", "b=4@30"},
			timeline[string](x, "out", begin))
	})
}

func TestJoinFindsNoExpiredRowInAQuietTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app")
		rows := stream.From[string, string](app, "rows").Table("rows").Expire(10 * time.Minute)
		stream.Join(stream.From[string, string](app, "in"), rows, func(_ string, row *string) (string, bool) {
			return strconv.FormatBool(row != nil), true
		}).To("out")
		x := streamtest.Start(t, app, onePartition("in", "rows")...)
		begin, minute := yesterday()
		x.SendAt(minute(0), "rows", "k", "row")
		x.Send("rows", "other", nil) // a tombstone does not move the table's time
		streamtest.Read[string, string](x, "out")
		x.SendAt(minute(9), "in", "k", "")
		x.SendAt(minute(10), "in", "k", "")
		require.Equal(t, []string{"k=true@9", "k=false@10"}, timeline[string](x, "out", begin))
	})
}

func TestExpireMayComeAndGoBesideRowsOnDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &memoryDisk{}
		build := func(after time.Duration) *stream.App {
			app := stream.New("app", stream.OnDisk(disk))
			rows := stream.From[string, string](app, "in").Table("rows")
			rows.Changes().To("out")
			if after > 0 {
				rows.Expire(after)
			}
			return app
		}
		x := streamtest.Start(t, build(0), onePartition("in", "out")...)
		begin, minute := yesterday()
		x.SendAt(minute(0), "in", "a", "v")
		x.SendAt(minute(15), "in", "b", "v")
		x.Restart(build(10 * time.Minute))
		x.SendAt(minute(20), "in", "c", "v")
		x.Restart(build(0))
		x.SendAt(minute(30), "in", "b", "v")
		x.Restart(build(15 * time.Minute))
		x.SendAt(minute(40), "in", "d", "v")
		require.Equal(t, []string{"a=v@0", "b=v@15", "a=null@10", "c=v@20", "b=v@30", "c=null@35", "d=v@40"},
			timeline[string](x, "out", begin))
	})
}

func TestARowWhoseExpiryFailsStaysForAnotherPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app", stream.DeadLetter("dead"))
		begin, minute := yesterday()
		changes := stream.From[string, string](app, "in").Table("rows").Expire(10 * time.Minute).Changes()
		changes.To("out")
		stream.Map(changes, func(r textRecord, _ func(string)) error {
			if _, offset := r.Source(); offset < 0 && r.Time.Equal(minute(10)) {
				return consumer.Permanent(errors.New("bad"))
			}
			return nil
		})
		x := streamtest.Start(t, app, onePartition("in", "out")...)
		x.SendAt(minute(0), "in", "a", "1")
		x.SendAt(minute(12), "in", "b", "2")
		x.SendAt(minute(22), "in", "b", "3")
		require.Equal(t, []string{"a=1@0", "b=2@12", "a=null@22", "b=null@22", "b=3@22"},
			timeline[string](x, "out", begin))
		require.Equal(t, []string{"1"}, valuesOf[string](x, "dead"))
	})
}

func TestANewMapTableBelowRowsIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in")
		c.send("in", "k", "v")
		app := stream.New("app")
		rows := stream.From[string, string](app, "in").Table("rows")
		first := c.run(app)
		time.Sleep(5 * time.Second)
		_ = first.stop()
		stream.MapTable(rows, "copy", func(_, v string) (string, bool) { return v, true })
		require.ErrorContains(t, c.run(app).failure(t), "already has rows")
	})
}

func TestMistakesWithTablesWindowsAndStartsAreReportedAtOnce(t *testing.T) {
	app := stream.New("app", stream.StartAt(consumer.Latest), stream.StartAt(consumer.Fail, "in"),
		stream.StartAt(consumer.AtOffset(3), "typo"))
	in := stream.From[string, string](app, "in")
	rows := in.Table("rows").Expire(time.Hour).Expire(60)
	stream.MapTable[string, string, string](rows, "copy", nil).Expire(time.Hour)
	stream.Sliding(in, "recent", stream.Windows{Size: time.Hour, Step: time.Minute}, concat)
	in.Versioned("prices", time.Hour).Expire(time.Hour)
	in.ToEach(nil)
	err := app.Run(t.Context(), nil)
	for _, text := range []string{
		"StartAt: name the inputs", "StartAt: none is a reset policy", "the place is offset 3",
		`StartAt names the topic "typo"`, "Expire of Table rows: the time is 60ns",
		"Expire of Table rows was called twice", "MapTable copy: the function is nil", "Expire of MapTable copy: only",
		"Sliding recent: Step", "ToEach: the function is nil", "ToEach: name the topics",
		"Expire of Versioned prices: only",
	} {
		require.ErrorContains(t, err, text)
	}
}
