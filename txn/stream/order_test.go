package stream_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/hooks"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// reminders is the manual's reminder behind repartitions. Orders come in "in", and payments in "rows".
func reminders(opts ...stream.Option) *stream.App {
	app := stream.New("app", append(opts, stream.DeadLetter("dead"))...)
	byID := func(topic string) *stream.Stream[string, Order] {
		return stream.KeyBy(stream.From[string, Order](app, topic), topic, func(o Order) string { return o.ID })
	}
	stream.Process(byID("in").Merge(byID("rows")), "unpaid", remind).To("out")
	return app
}

// shopFor writes 300 orders in half a minute. Each is paid 3 s later by another customer, except for every tenth. half
// is called in the middle. It returns the right reminders.
func (c *cluster) shopFor(half func()) (want []string) {
	for i := range 330 {
		if i == 150 {
			half()
		}
		if order := (Order{ID: fmt.Sprint(i)}); i < 300 {
			c.send("in", fmt.Sprint("buyer", i%17), order)
			if i%10 == 0 {
				want = append(want, order.ID+"="+string(bytesOf(order)))
			}
		}
		if paid := i - 30; paid >= 0 && paid%10 != 0 {
			c.send("rows", fmt.Sprint("payer", i%13), Order{ID: fmt.Sprint(paid), Paid: true})
		}
		time.Sleep(100 * time.Millisecond)
	}
	slices.Sort(want)
	return want
}

func TestTheReminderIsTheSameLiveAfterAnOutageAndInAReplay(t *testing.T) {
	wiretest.LongTest(t)
	lives := map[string]func(c *cluster) []string{
		"live": func(c *cluster) []string {
			c.run(reminders())
			want := c.shopFor(func() { c.run(reminders()) })
			time.Sleep(31 * time.Minute)
			return want
		},
		"outage": func(c *cluster) []string {
			first := c.run(reminders())
			want := c.shopFor(first.kill)
			time.Sleep(time.Hour)
			c.run(reminders(stream.Workers(2)))
			return want
		},
		"replay": func(c *cluster) []string {
			want := c.shopFor(func() {})
			time.Sleep(time.Hour)
			c.run(reminders())
			return want
		},
	}
	// Half an hour of idle workers costs more than the rest. TestReminder has a live run too.
	for _, name := range wiretest.Effort(t, []string{"outage", "replay"}, slices.Sorted(maps.Keys(lives))) {
		life := lives[name]
		t.Run(name, func(t *testing.T) {
			inCluster(t, 4, func(t *testing.T, c *cluster) {
				want := life(c)
				time.Sleep(20 * time.Second)
				require.Equal(t, want, c.lines("out"))
				require.Empty(t, c.lines("dead"))
			})
		})
	}
}

// successors sends each number with the one before it among all numbers of the same remainder.
func successors(each func(), opts ...stream.Option) *stream.App {
	return describe(func(in *stream.Stream[string, string]) {
		group := func(v string) string { n, _ := strconv.Atoi(v); return fmt.Sprint(n % 5) }
		stream.Process(stream.KeyBy(in, "group", group), "last",
			func(r stream.Record[string, string], s *stream.State[string], emit func(string)) error {
				each()
				emit(s.Value + ">" + r.Value)
				s.Value = r.Value
				return nil
			}).To("out")
	}, opts...)
}

func rightSuccessors(count int) (want []string) {
	for n := range count {
		before := ""
		if n >= 5 {
			before = fmt.Sprint(n - 5)
		}
		want = append(want, fmt.Sprintf("%d=%s>%d", n%5, before, n))
	}
	slices.Sort(want)
	return want
}

func (c *cluster) sendNumber(n int, partition int32, at time.Time) {
	r := keyed("in", "k", fmt.Sprint(n))
	r.Timestamp = at
	c.submit(r.To(partition))
}

func TestAQuietInputDelaysARecordByOneMarkAtMost(t *testing.T) {
	inCluster(t, 4, func(t *testing.T, c *cluster) {
		const count = 60
		handled := make(chan time.Time, count)
		c.run(successors(func() { handled <- time.Now() }, stream.Workers(2)))
		time.Sleep(20 * time.Second) // the second worker gets its tasks after 10 s, and records wait for that too
		random := rand.New(rand.NewPCG(1, 3))
		var sent []time.Time
		for n := range count {
			sent = append(sent, time.Now())
			c.sendNumber(n, random.Int32N(3), time.Now())
			time.Sleep(time.Duration(20+random.IntN(1+n%4*1000)) * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		require.Equal(t, rightSuccessors(count), c.lines("out"))
		for n := range count { // the interval, the wait for slow producers, and two commits
			require.LessOrEqual(t, (<-handled).Sub(sent[n]), 1500*time.Millisecond, "record %d", n)
		}
	})
}

// One partition has most records, so the tasks of the others run far ahead. Their records do not fit into memory.
func TestASkewedBacklogIsSortedInLittleMemoryThroughCrashes(t *testing.T) {
	wiretest.LongTest(t)
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		count := wiretest.Effort(t, 6000, 30_000)
		for n := range count {
			c.sendNumber(n, int32(min(n%7, 2)), time.Now().Add(time.Duration(n-count)*time.Millisecond))
		}
		app := successors(func() { time.Sleep(time.Millisecond) })
		hooks.Of(app).Options.HeldBudget = 100_000
		for range 2 {
			p := c.run(app)
			for before := len(c.read("out")); len(c.read("out")) == before; {
				time.Sleep(time.Second)
			}
			p.kill()
		}
		require.Less(t, len(c.read("out")), count)
		c.run(app)
		time.Sleep(2 * time.Minute)
		require.Equal(t, rightSuccessors(count), c.lines("out"))
	})
}

// commitVersions returns the formats of the tasks' last commits.
func (c *cluster) commitVersions() (versions string) {
	offsets, err := admin.New(c.cl).ListGroupOffsetsNow(c.t.Context(), "app")
	require.NoError(c.t, err)
	for _, o := range offsets {
		if o.Topic == "app-tasks" {
			versions += o.Metadata[:1]
		}
	}
	return versions
}

// With ArrivalOrder a program writes what the first release does: no turns, no marks for this topic, and format 1.
func TestSortingBeginsAndEndsInARollingUpgrade(t *testing.T) {
	wiretest.LongTest(t)
	inCluster(t, 4, func(t *testing.T, c *cluster) {
		sums := func(opts ...stream.Option) *stream.App {
			return describe(func(in *stream.Stream[string, string]) {
				stream.Fold(stream.KeyBy(in, "all", func(string) string { return "all" }), "n", one).Changes().To("out")
			}, opts...)
		}
		count := 0
		workAt := func(seconds, perSecond int) (versions string) {
			for range seconds {
				for range perSecond {
					c.sendNumber(count, int32(count%3), time.Now().Add(-time.Duration(count%3)*time.Second))
					count++
					time.Sleep(time.Second / time.Duration(perSecond))
				}
				versions += c.commitVersions()
			}
			return versions
		}
		work := func(seconds int) string { return workAt(seconds, 20) }

		old := c.run(sums(stream.ArrivalOrder()))
		work(2)
		sorting := c.run(sums())
		perSecond := wiretest.Effort(t, 4, 20)
		require.NotContains(t, workAt(70, perSecond), "2", "the first release could not take a task over")
		require.Greater(t, len(c.read("out")), count-20, "records wait for marks that do not come")
		old.stop()
		require.Contains(t, work(20), "2")
		require.Empty(t, c.warnings())
		c.run(sums(stream.ArrivalOrder()))
		work(10)
		sorting.stop()
		work(10)
		require.NotContains(t, work(5), "2")
		time.Sleep(time.Second)
		out := c.read("out")
		require.Len(t, out, count)
		for _, r := range out {
			require.Empty(t, r.Headers)
		}
		require.Equal(t, c.log.Lines(tooLate), c.warnings(), "only records beside those that are not sorted miss their turn")
	})
}

// The old version does not sort, and its tasks get no record. The new version's tasks need their marks all the same.
func TestIdleTasksOfAVersionThatDoesNotSortHoldNoRecordUp(t *testing.T) {
	for name, unsorted := range map[string]func(textTable){"ArrivalOrder": nil, "AnyOrder": func(t textTable) { t.AnyOrder() }} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 4, func(t *testing.T, c *cluster) {
				build := func(isOld bool) *stream.App {
					var opts []stream.Option
					if isOld && unsorted == nil {
						opts = append(opts, stream.ArrivalOrder())
					}
					return describe(func(in textStream) {
						all := stream.Fold(stream.KeyBy(in, "by-value", strings.ToLower), "all", concat)
						if all.Changes().To("out"); isOld && unsorted != nil {
							unsorted(all)
						}
					}, opts...)
				}
				c.run(build(true))
				time.Sleep(2 * time.Second)
				sorting := build(false)
				c.run(sorting)
				time.Sleep(40 * time.Second)
				require.Len(t, sorting.Status(), 2)

				for i := range 20 {
					c.sendNumber(i, sorting.Status()[0].Task, time.Now())
				}
				time.Sleep(3 * time.Second)
				require.Equal(t, 20, len(c.read("out")))
				require.Empty(t, c.warnings())
			})
		})
	}
}

func TestARepeatingTimerSpansTransactions(t *testing.T) {
	for _, behindState := range []bool{false, true} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			const minutes = 24 * 60
			calls := 0
			app := describe(func(in *stream.Stream[string, string]) {
				if behindState { // the record has had an effect by the time that its timers fire
					in = in.Table("seen").Changes()
				}
				stream.Process(in, "tick", func(r stream.Record[string, string], s *stream.State[int], emit func(string)) error {
					switch {
					case s.Woke:
						time.Sleep(20 * time.Millisecond)
						calls++
						s.Value++
						s.Wake = r.Time.Add(time.Minute)
					case r.Value == "start":
						s.Wake = r.Time.Add(time.Minute)
					default:
						emit(fmt.Sprint(s.Value))
					}
					return nil
				}).To("out")
			})
			start := time.Now().Add(-minutes * time.Minute)
			c.sendAt("in", "k", "start", start)
			c.sendAt("in", "k", "ask", start.Add(90*time.Second))
			c.sendAt("in", "k", "ask", time.Now())
			c.runFor(app, 40*time.Second)
			require.Equal(t, []string{"k=1", fmt.Sprint("k=", minutes)}, c.lines("out"))
			require.Less(t, calls, minutes+200)
			require.Empty(t, c.warnings())
		})
	}
}

func TestBadRecordsAreNotFetchedAgain(t *testing.T) {
	count := wiretest.Effort(t, 2500, 10_000)
	fetches := func(repartition bool, badEvery int) (records int64) {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			for n := range count {
				c.sendAt("in", fmt.Sprint(n), fmt.Sprint(n), time.Now())
			}
			p := c.run(describe(func(in *stream.Stream[string, string]) {
				if repartition {
					in = in.Repartition("moved")
				}
				stream.Map(in.Table("rows").Changes(), func(r stream.Record[string, string], emit func(string)) error {
					if n, _ := strconv.Atoi(r.Value); n%badEvery == 0 {
						return consumer.Permanent(errors.New("bad"))
					}
					emit(r.Value)
					return nil
				}).To("out")
			}, stream.DeadLetter("dead")))
			time.Sleep(time.Minute)
			require.Len(t, c.read("dead"), count/badEvery)
			require.Len(t, c.read("out"), count-count/badEvery)
			records = fetchedBy(p.cl)
		})
		return records
	}
	for _, repartition := range []bool{false, true} {
		few, many := fetches(repartition, count), fetches(repartition, 50)
		t.Logf("behind a repartition: %v; fetched %d with one bad record, and %d with 2 %%", repartition, few, many)
		require.GreaterOrEqual(t, few, int64(count))
		require.LessOrEqual(t, many, 3*few)
	}
}

func fetchedBy(cl *client.Client) int64 { return cl.Metrics().FetchedRecords }
