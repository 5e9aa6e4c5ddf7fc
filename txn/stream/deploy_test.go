package stream_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// traffic writes ten records a second to "in", until stop.
func (c *cluster) traffic() (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan struct{})
	go func() { // ends with stop
		defer close(ended)
		for i := 0; ctx.Err() == nil; i++ {
			c.sendAt("in", fmt.Sprint(i), fmt.Sprint(i%7), time.Now())
			time.Sleep(100 * ms)
		}
	}()
	return func() {
		cancel()
		<-ended
	}
}

func (c *cluster) grow(topic string, partitions int) {
	_, err := admin.New(c.cl).EnsureTopics(c.t.Context(), []admin.NewTopic{{Name: topic, Partitions: partitions}})
	require.NoError(c.t, err)
	c.cl.RefreshMetadata()
	time.Sleep(10 * ms)
}

// dropTypeNotes makes the last commits look like those of v0.3.0.
func (c *cluster) dropTypeNotes() {
	adm := admin.New(c.cl)
	offsets, err := adm.ListGroupOffsetsNow(c.t.Context(), "app")
	require.NoError(c.t, err)
	changed := map[admin.TopicPartition]admin.NewOffset{}
	for _, o := range offsets {
		if o.Topic == "app-tasks" {
			changed[o.TopicPartition] = admin.NewOffset{Metadata: regexp.MustCompile(` =(type|outline)/\S+`).ReplaceAllString(o.Metadata, "")}
		}
	}
	_, err = adm.AlterGroupOffsets(c.t.Context(), "app", changed)
	require.NoError(c.t, err)
}

// through sends a V for each record through a repartition, with some operators on each side.
func through[V any](before, after int) *stream.App {
	keep := func(s *stream.Stream[string, V], times int) *stream.Stream[string, V] {
		for range times {
			s = stream.MapValues(s, func(_ string, v V) (V, bool) { return v, true })
		}
		return s
	}
	return describe(func(in textStream) {
		values := stream.MapValues(in, func(string, string) (v V, ok bool) { return v, true })
		all := stream.KeyBy(keep(values, before), "all", func(V) string { return "all" })
		stream.Fold(keep(all, after), "sum", func(n int, _ V) int { return n + 1 })
	})
}

func TestAChangeOfWhatPassesARepartitionIsAWarning(t *testing.T) {
	type sale struct{ Cents int32 }
	type renamed struct {
		Amount int64 `json:"Cents"`
	}
	type other struct{ Amount int32 }
	type wider struct{ Cents, Tax int32 }

	deploys := map[string]func(c *cluster, next *stream.App){
		"rolling": func(c *cluster, next *stream.App) {
			c.run(through[sale](0, 1))
			time.Sleep(time.Second)
			c.runFor(next, time.Second)
		},
		"stopped under traffic": func(c *cluster, next *stream.App) {
			defer c.traffic()()
			c.runFor(through[sale](0, 1), time.Second)
			c.runFor(next, time.Second)
		},
		"drained": func(c *cluster, next *stream.App) {
			c.sendMany(5)
			c.runFor(through[sale](0, 1), time.Second)
			c.runFor(next, time.Second)
		},
		"from an earlier release": func(c *cluster, next *stream.App) {
			defer c.traffic()()
			c.runFor(through[sale](0, 1), time.Second)
			c.dropTypeNotes()
			c.runFor(next, time.Second)
		},
	}
	for _, test := range []struct {
		deploy string
		next   *stream.App
		want   string
	}{
		{"rolling", through[wider](1, 1), "have another type"},
		{"rolling", through[sale](1, 0), "moved to its other side"},
		{"stopped under traffic", through[wider](0, 1), "it has unprocessed records"},
		{"rolling", through[renamed](1, 2), ""},
		{"drained", through[other](0, 1), ""},
		{"from an earlier release", through[other](0, 1), ""},
	} {
		t.Run(test.deploy+"/"+test.want, func(t *testing.T) {
			inCluster(t, 2, func(t *testing.T, c *cluster) {
				deploys[test.deploy](c, test.next)
				require.Len(t, c.warnings(), min(len(test.want), 1))
				require.Contains(t, fmt.Sprint(c.warnings()), test.want)
			})
		})
	}
}

// No check can notice it, so the manual lists the functions of Regroup as a stored format.
func TestAnotherKeyFunctionOfRegroupRemovesRowsFromTheWrongGroup(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		var counts *stream.Table[string, int64]
		byCountry := func(country func(string) string) *stream.App {
			return describe(func(in textStream) {
				counts = stream.Regroup(in.Table("rows"), "counts", country,
					func(n int64, _ string) int64 { return n + 1 }, func(n int64, _ string) int64 { return n - 1 })
			})
		}
		c.send("in", "ann", "UK")
		c.runFor(byCountry(strings.ToUpper), time.Second)
		c.send("in", "ann", "FR")
		c.runFor(byCountry(strings.NewReplacer("UK", "GB").Replace), time.Second)
		require.EqualValues(t, -1, c.count(counts, "GB"))
	})
}

// branches counts its input. Each further name is that of a KeyBy, or "" for none, and of the Fold after it.
func branches(names ...[2]string) *stream.App {
	return describe(func(in textStream) {
		in.Count("counts")
		for _, name := range names {
			s := in
			if name[0] != "" {
				s = stream.KeyBy(in, name[0], strings.ToLower)
			}
			stream.Fold(s, name[1], one)
		}
	})
}

func TestABranchIsRemovedUnderTraffic(t *testing.T) {
	wiretest.LongTest(t)
	const leftBehind = "its last records stay unprocessed"
	old := [2]string{"by-value", "sums"}
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		defer c.traffic()()
		processes := []*process{c.run(branches(old)), c.run(branches(old))}
		for i := range 4 { // a rolling deployment, and then a rolling restart
			time.Sleep(6 * time.Second)
			next := c.run(branches())
			time.Sleep(time.Second)
			require.True(t, next.isRunning(), "start %d: %v", i, next.err)
			processes[i%2].stop()
			processes[i%2] = next
		}
		require.NotEmpty(t, c.log.Lines(leftBehind))
	})

	inCluster(t, 1, func(t *testing.T, c *cluster) {
		defer c.traffic()()
		c.runFor(branches(old), time.Second)
		c.dropTypeNotes()
		c.runFor(branches(), time.Second)
		require.Len(t, c.log.Lines(leftBehind), 1)
	})
}

func TestABranchWithoutAStoreIsRemovedUnderTraffic(t *testing.T) {
	type branch func(in textStream, rows textTable)
	none := func(textStream, textTable) {}
	repartition := func(in textStream, _ textTable) { in.Repartition("side").To("out") }
	join := func(in textStream, rows textTable) {
		stream.Join(stream.KeyBy(in, "side", strings.ToLower), rows, inner).To("out")
	}
	for name, test := range map[string]struct {
		old, next branch
		isRefused bool
	}{
		"Repartition":          {old: repartition, next: none},
		"Join":                 {old: join, next: none},
		"its output is needed": {old: repartition, next: func(in textStream, _ textTable) { in.To("out") }, isRefused: true},
		"it has no output":     {old: func(in textStream, _ textTable) { in.Repartition("side") }, next: none, isRefused: true},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				with := func(b branch) *stream.App {
					app := stream.New("app")
					in := textsOf(app, "in")
					in.Count("counts")
					b(in, textsOf(app, "rows").Table("rows"))
					return app
				}
				defer c.traffic()()
				c.runFor(with(test.old), time.Second)
				c.send("app-side-repartition", "k", "left") // a stop leaves some only by chance
				if test.isRefused {
					require.ErrorContains(t, c.run(with(test.next)).failure(t), "which has unprocessed records")
					return
				}
				c.runFor(with(test.next), time.Second)
				require.Len(t, c.log.Lines("its last records stay unprocessed"), 1)
			})
		})
	}
}

func TestRecordsThatAStoreStillNeedsAreNotLeftBehind(t *testing.T) {
	for name, next := range map[string]*stream.App{
		"a renamed KeyBy":                branches([2]string{"renamed", "sums"}),
		"a store that has lost its feed": branches([2]string{"", "sums"}),
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				defer c.traffic()()
				c.runFor(branches([2]string{"by-value", "sums"}, [2]string{"", "removed"}), time.Second)
				require.ErrorContains(t, c.run(next).failure(t), `"app-by-value-repartition", which has unprocessed records`)
			})
		})
	}
}

// copies counts the keys of each partition of a changelog.
func (d *memoryDisk) copies(changelog string) (keys [2]int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for key := range d.rows {
		if rest, ok := strings.CutPrefix(key, changelog+"\x00"); ok {
			keys[rest[3]]++
		}
	}
	return keys
}

const deletingCopy = "deleting a copy of state"

func TestOnlyTheStaleCopyOfAMovedTaskIsDeleted(t *testing.T) {
	for retention, deleted := range map[string]int{"30000": 1, "86400000": 0} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			disk := &memoryDisk{}
			configs := stream.InternalTopics(0, map[string]string{"delete.retention.ms": retention})
			app, counts := counter(stream.OnDisk(disk), configs)
			other, _ := counter(configs)
			c.sendMany(20)
			c.runFor(app, time.Second)
			before := disk.copies("app-counts-changelog")

			stays := c.run(other)
			time.Sleep(time.Second)
			c.run(app)
			time.Sleep(70 * time.Second)
			want := before
			if deleted > 0 {
				want[other.Status()[0].Task] = 0
			}
			require.Equal(t, want, disk.copies("app-counts-changelog"))
			require.Len(t, c.log.Lines(deletingCopy), deleted)

			stays.stop()
			c.sendMany(20)
			time.Sleep(10 * time.Second)
			for i := range 20 {
				n, _, err := counts.Get(t.Context(), fmt.Sprint("k", i))
				require.NoError(t, err)
				require.EqualValues(t, 2, n)
			}
		})
	}
}

func TestARemovedStoreStaysOnDiskUntilItsChangelogIsDeleted(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		disk := &memoryDisk{}
		counting := func(name string, stores ...string) *stream.App {
			app := stream.New(name, stream.OnDisk(disk))
			in := textsOf(app, "in")
			for _, store := range stores {
				in.Count(store)
			}
			return app
		}
		c.sendMany(20)
		c.runFor(counting("app-eu", "sums"), time.Second) // its topics are named like ours
		c.runFor(counting("app", "kept", "removed"), time.Second)
		c.runFor(counting("app", "kept"), 61*time.Second)
		require.Empty(t, c.log.Lines(deletingCopy))

		rollback := c.run(counting("app", "kept", "removed"))
		time.Sleep(time.Second)
		require.Zero(t, fetchedBy(rollback.cl), "it has restored its stores")
		require.Equal(t, context.Canceled, rollback.stop())

		_, err := admin.New(c.cl).DeleteTopics(t.Context(), "app-removed-changelog", "app-eu-sums-changelog")
		require.NoError(t, err)
		c.runFor(counting("app", "kept"), 61*time.Second)
		require.Len(t, c.log.Lines(deletingCopy), 1)
		require.Zero(t, disk.copies("app-removed-changelog"))
		require.NotZero(t, disk.copies("app-kept-changelog"))
		require.NotZero(t, disk.copies("app-eu-sums-changelog"))
	})
}

func TestAViewAnswersWhileTheBrokersAreAway(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app, counts := counter(stream.Warm())
		p := c.run(app)
		c.sendMany(1)
		time.Sleep(time.Second)
		view, err := counts.View(t.Context(), p.cl)
		require.NoError(t, err)
		defer view.Close()

		c.sendMany(1)
		time.Sleep(10 * ms)
		p.freeze(2 * time.Minute)
		time.Sleep(time.Minute)
		limited, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _, err = counts.Get(limited, "k0")
		require.Error(t, err, "the manual says that it fails")
		n, _ := view.Get("k0")
		require.EqualValues(t, 1, n)
		time.Sleep(time.Minute) // until the network is back
	})
}

// A Codec for JSON cannot read a binary float. Without the Codec, an int64 would take the float's bits.
func TestACodecDoesNotHideThatRowsAreBinaryNumbers(t *testing.T) {
	counter := func(in *stream.Stream[string, string]) {
		stream.Fold(in, "sums", func(n int64, _ string) int64 { return n + 1 })
	}
	floats := func(in *stream.Stream[string, string]) {
		stream.Fold(in, "sums", func(n float64, _ string) float64 { return n + 1 })
	}
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.send("in", "k", "v")
		c.runFor(describe(floats), time.Second)
		for _, key := range []string{"other", "another"} {
			c.send("in", key, "v")
			c.runFor(describe(counter, stream.Codec(producer.JSON[int64], consumer.JSON[int64])), time.Second)
		}
		require.ErrorContains(t, c.run(describe(counter)).failure(t), "the values were float64, and are now int64")
	})
}
