package stream_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

type text = stream.Record[string, string]

// countThen counts the records of "in", and passes each on to "out" before it calls handle.
func countThen(handle func(text) error, opts ...stream.Option) (*stream.App, *stream.Table[string, int64]) {
	app := stream.New("app", opts...)
	in := stream.From[string, string](app, "in")
	counts := in.Count("counts")
	stream.Map(in, func(r text, emit func(string)) error {
		emit(r.Value)
		return handle(r)
	}).To("out")
	return app, counts
}

func (c *cluster) count(counts *stream.Table[string, int64], key string) int64 {
	c.t.Helper()
	view, err := counts.View(c.t.Context(), c.cl)
	require.NoError(c.t, err)
	defer view.Close()
	n, _ := view.Get(key)
	return n
}

func TestAFailedRecordLeavesOnlyItsDeadLetter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out", "dead")
		var calls atomic.Int64
		app, counts := countThen(func(r text) error {
			if calls.Add(1); strings.HasPrefix(r.Value, "bad") {
				return consumer.Permanent(errors.New("no such product"))
			}
			return nil
		}, stream.DeadLetter("dead"))
		for i := range 20 {
			c.sendAt("in", "k", fmt.Sprint("good", i), time.Now())
			c.sendAt("in", "k", fmt.Sprint("bad", i), time.Now())
		}
		p := c.run(app)
		time.Sleep(30 * time.Second)
		require.Len(t, c.read("out"), 20)
		require.EqualValues(t, 20, c.count(counts, "k"))
		dead := c.read("dead")
		require.Len(t, dead, 20)
		require.Equal(t, "bad0", string(dead[0].Value))
		for header, want := range map[string]string{consumer.HeaderDeadTopic: "in", consumer.HeaderDeadOffset: "1",
			consumer.HeaderDeadGroup: "app", consumer.HeaderDeadMessage: "no such product"} {
			require.Equal(t, want, string(dead[0].Headers.Get(header)))
		}
		require.EqualValues(t, 60, calls.Load(), "an abort repeats only the records since the last failure")
		require.Equal(t, []stream.Status{{Dropped: 20, Rows: 1, Bytes: 9}}, app.Status())
		require.EqualValues(t, 20, p.cl.Metrics().DeadLetters)
	})
}

func TestARecordThatCannotBeReadNeedsNoAbort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out", "dead")
		app := stream.New("app", stream.DeadLetter("dead"), stream.EventTime(func(e dated) time.Time { return e.At }))
		stream.From[string, dated](app, "in").To("out")
		at := time.Now().Add(-time.Hour)
		for _, v := range []any{"{no json", dated{at}, dated{}, dated{time.Now().Add(2 * time.Hour)}} {
			c.send("in", "k", v)
		}
		c.run(app)
		time.Sleep(time.Second)
		out, dead := c.read("out"), c.read("dead")
		require.Len(t, out, 1)
		require.True(t, at.Equal(out[0].Timestamp))
		require.Len(t, dead, 3)
		for i, want := range []string{"invalid character", "EventTime is 0001-01-01", "an hour from now"} {
			require.Contains(t, string(dead[i].Headers.Get(consumer.HeaderDeadMessage)), want)
		}
		all, err := c.Transactions(t.Context())
		require.NoError(t, err)
		require.Zero(t, all[0].Aborts)
	})
}

func TestAFailedTimerGoesToTheDeadLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out", "dead")
		app := stream.New("app", stream.DeadLetter("dead"))
		stream.Process(stream.From[string, string](app, "in"), "p", func(r text, s *stream.State[string], emit func(string)) error {
			if !s.Woke {
				s.Value, s.Wake = r.Value, r.Time.Add(time.Second)
				return nil
			}
			if emit(s.Value); s.Value == "bad" {
				return consumer.Permanent(errors.New("refused"))
			}
			return nil
		}).To("out")
		c.run(app)
		c.send("in", "a", "good")
		c.send("in", "b", "bad")
		c.send("in", "c", "good")
		time.Sleep(5 * time.Second)
		require.Equal(t, []string{"a=good", "c=good"}, c.lines("out"))
		require.Equal(t, []string{"b=bad"}, c.lines("dead"))
		letter := c.read("dead")[0]
		require.Empty(t, letter.Headers.Get(consumer.HeaderDeadTopic), "Redrive must not write to a changelog")
		require.Contains(t, string(letter.Headers.Get(consumer.HeaderDeadMessage)), "Process p, at its time 2000-01-01T")
	})
}

func TestASeriesOfDeadLettersIsAnAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out", "dead")
		app := stream.New("app", stream.DeadLetter("dead"))
		stream.From[string, dated](app, "in").To("out")
		for range 60 {
			c.send("in", "k", "no JSON")
		}
		p := c.run(app)
		time.Sleep(10 * time.Second)
		require.Len(t, c.log.Lines("level=ERROR", "50 records in a row"), 1)
		require.EqualValues(t, 60, p.cl.Metrics().DeadLetters)
		require.True(t, p.cl.Health(t.Context()).OK, "it can work")
	})
}

func TestOtherFailuresEndRunAndNameTheRecord(t *testing.T) {
	boom := errors.New("boom")
	for want, failure := range map[string]error{
		`stream: application "app": task 0: the record at offset 1 of in-0: boom`:                                                 boom,
		`stream: application "app": task 0: the record at offset 1 of in-0: boom (to go on after such a failure, set DeadLetter)`: consumer.Permanent(boom),
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 1, "in", "out")
			broken := true
			app, counts := countThen(func(r text) error {
				if broken && r.Value == "2" {
					return failure
				}
				return nil
			})
			for _, v := range []string{"1", "2", "3"} {
				c.send("in", "k", v)
			}
			err := c.run(app).failure(t)
			require.EqualError(t, err, want+". To skip only this record, stop all instances and run "+
				"'ottla groups reset-offsets app --topic in:0 --to-offset 2 --execute'")
			require.ErrorIs(t, err, boom)
			require.Empty(t, app.Status())

			broken = false
			p := c.run(app)
			time.Sleep(time.Second)
			require.Equal(t, context.Canceled, p.stop())
			require.Equal(t, []string{"k=1", "k=2", "k=3"}, c.lines("out"))
			require.EqualValues(t, 3, c.count(counts, "k"))
		})
	}
}

func TestATaskWaitsWhileAnotherSystemIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, "in", "out", "dead")
		back := time.Now().Add(time.Minute)
		var calls atomic.Int64
		app, counts := countThen(func(r text) error {
			if r.Key == "a" && time.Now().Before(back) {
				calls.Add(1)
				return consumer.Unavailable(errors.New("the database is down"))
			}
			return nil
		}, stream.DeadLetter("dead"))
		c.run(app)
		c.submit(keyed("in", "a", "1").To(0))
		c.submit(keyed("in", "b", "2").To(1))
		time.Sleep(30 * time.Second)
		require.Equal(t, []string{"b=2"}, c.lines("out"), "the other tasks go on")
		time.Sleep(45 * time.Second)
		require.Equal(t, []string{"a=1", "b=2"}, c.lines("out"))
		require.EqualValues(t, 1, c.count(counts, "a"))
		require.Less(t, calls.Load(), int64(20))
		require.Empty(t, c.read("dead"))
		require.NotEmpty(t, c.log.Lines("the database is down"))
		require.Len(t, c.log.Lines("the wait is over", "cause=outage"), 1)
	})
}

func TestAResultThatIsTooLargeIsAPoisonRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out", "dead")
		app := stream.New("app", stream.DeadLetter("dead"))
		stream.Map(stream.From[string, string](app, "in"), func(r text, emit func(string)) error {
			emit(strings.Repeat(r.Value, 1<<19))
			return nil
		}).To("out")
		c.send("in", "a", "large")
		c.send("in", "b", "s")
		c.run(app)
		time.Sleep(2 * time.Second)
		require.Equal(t, []string{"a=large"}, c.lines("dead"))
		require.Len(t, c.read("out"), 1)
	})
}

func TestARowThatIsTooLargeEndsRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in")
		app := stream.New("app")
		stream.Fold(stream.From[string, string](app, "in"), "all", func(all, v string) string { return all + strings.Repeat(v, 2<<20) })
		c.send("in", "a", "x")
		require.ErrorContains(t, c.run(app).failure(t), "a row of app-all-changelog-0 is too large")
	})
}

func TestARefusedWriteEndsRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out")
		app, _ := countThen(func(text) error { return nil })
		c.send("in", "a", "x")
		c.Inject(fault.On(wire.KeyProduce).Topic("out").Error(errcode.TopicAuthorizationFailed))
		require.ErrorIs(t, c.run(app).failure(t), errcode.TopicAuthorizationFailed)
	})
}

func TestAFailingDiskEndsRunAndLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out")
		disk, full := &memoryDisk{}, errors.New("input/output error")
		app, counts := countThen(func(text) error { return nil }, stream.OnDisk(disk))
		p := c.run(app)
		c.send("in", "k", "1")
		time.Sleep(time.Second)
		setBroken := func(err error) {
			disk.mu.Lock()
			defer disk.mu.Unlock()
			disk.broken = err
		}
		setBroken(full)
		c.send("in", "k", "2")
		require.ErrorIs(t, p.failure(t), full)
		setBroken(nil)
		c.run(app)
		time.Sleep(time.Second)
		require.EqualValues(t, 2, c.count(counts, "k"))
	})
}

func TestAHungHandlerIsLoggedAndLosesItsTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out")
		var cause atomic.Value
		hung, _ := countThen(func(r text) error {
			ctx := r.Context()
			time.Sleep(3 * time.Minute)
			cause.Store(context.Cause(ctx))
			return ctx.Err()
		}, stream.Group(groupmember.RebalanceTimeout(time.Minute)))
		p := c.run(hung)
		c.send("in", "k", "1")
		time.Sleep(40 * time.Second)
		require.Len(t, c.log.Lines("a handler has not returned"), 1)
		other, counts := countThen(func(text) error { return nil })
		c.run(other)
		time.Sleep(40 * time.Second)
		require.Equal(t, []string{"k=1"}, c.lines("out"))
		time.Sleep(2 * time.Minute)
		require.NotNil(t, cause.Load())
		require.True(t, p.isRunning(), "%v", p.err)
		require.Equal(t, []string{"k=1"}, c.lines("out"))
		require.EqualValues(t, 1, c.count(counts, "k"))
	})
}

func TestClosingTheClientCommitsAndEndsRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out")
		app, _ := countThen(func(text) error { return nil }, stream.CommitEvery(2*time.Second))
		p := c.run(app)
		time.Sleep(5 * time.Second)
		c.send("in", "k", "1")
		time.Sleep(100 * time.Millisecond)
		require.Empty(t, c.read("out"))
		require.NoError(t, p.cl.Close())
		require.ErrorIs(t, p.failure(t), client.ErrClosed)
		time.Sleep(100 * time.Millisecond)
		require.Equal(t, []string{"k=1"}, c.lines("out"))
	})
}
