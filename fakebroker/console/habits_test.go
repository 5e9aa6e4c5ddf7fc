package console

import (
	"maps"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// imitation is the group billing as the console sees it: members that stay, and offsets that the test commits.
type imitation struct {
	*site
	member *consumer.Consumer // nil if the group has none
	writer *producer.Producer
	ends   [3]int64
}

func imitate(t *testing.T, hasMember bool, test func(*imitation)) {
	bubble(t, func(s *site) {
		p, err := producer.New(s.cl)
		require.NoError(s, err)
		defer p.Close()
		g := &imitation{site: s, writer: p}
		if hasMember {
			g.join()
			defer func() { g.member.Close() }()
		}
		test(g)
	})
}

// join starts a member with a new id.
func (g *imitation) join() {
	var err error
	g.member, err = consumer.New(g.cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest),
		consumer.ManualCommit(), consumer.MaxPollInterval(time.Hour))
	require.NoError(g, err)
	g.send(0, 1)
	_, err = g.member.Poll(g.Context(), 1)
	require.NoError(g, err)
}

// restart replaces the member after some seconds, without a commit. It returns when the console has seen the new one.
func (g *imitation) restart(seconds int) {
	g.member.Close()
	g.run(seconds, 1)
	g.join()
	g.run(2, 1)
}

func (g *imitation) send(partition int32, n int) {
	for range n {
		require.NoError(g, g.writer.Submit(g.Context(), order("a").To(partition), nil))
		g.ends[partition]++
	}
}

func (g *imitation) commitAt(offsets [3]int64) {
	all, byMember := map[admin.TopicPartition]admin.NewOffset{}, map[admin.TopicPartition]consumer.Offset{}
	for p, offset := range offsets {
		tp := admin.TopicPartition{Topic: "orders", Partition: int32(p)}
		all[tp], byMember[tp] = admin.NewOffset{Offset: offset}, consumer.OffsetAt(offset)
	}
	if g.member != nil {
		require.NoError(g, g.member.CommitOffsets(g.Context(), byMember))
		return
	}
	_, err := admin.New(g.cl).AlterGroupOffsets(g.Context(), "billing", all)
	require.NoError(g, err)
}

// run writes perSecond records to each partition in each second. It returns the kinds of causes at any time.
func (g *imitation) run(seconds, perSecond int) map[string]bool {
	kinds := map[string]bool{}
	for range seconds {
		for p := range int32(3) {
			g.send(p, perSecond)
		}
		time.Sleep(time.Second)
		if seen := g.c.watcher.Look().Group("billing"); seen != nil {
			for _, cause := range seen.Causes {
				kinds[cause.Kind] = true
			}
		}
	}
	return kinds
}

// keepUp commits everything after each of some intervals, and returns the kinds of causes.
func (g *imitation) keepUp(commits, seconds int) map[string]bool {
	kinds := map[string]bool{}
	for range commits {
		maps.Copy(kinds, g.run(seconds-2, 1))
		g.commitAt(g.ends)
		g.run(2, 1) // until the console has seen it
	}
	return kinds
}

func TestAGroupThatCommitsSeldomIsHealthyUntilItStops(t *testing.T) {
	wiretest.LongTest(t)
	seconds := wiretest.Effort(t, 90, 180) // more than the 70 that any group may take
	for want, hasMember := range map[string]bool{"stalled_partition": true, "no_members": false} {
		imitate(t, hasMember, func(g *imitation) {
			g.keepUp(3, seconds)
			require.Empty(g, g.keepUp(1, seconds))
			require.Empty(g, g.run(seconds+20, 1), "a little later than usual")
			require.InDelta(g, 3, g.c.watcher.Look().Group("billing").Rate, 0.2, "it is not idle")
			require.NotRegexp(g, `class="[^"]*(late|bad)[^"]*">[^<]`, g.get("/groups"), "a lag without a cause has no colour")
			require.Equal(g, map[string]bool{want: true}, g.run(seconds/2, 1))
		})
	}
}

func TestAStuckPartitionOfAGroupWithoutMembersIsAStall(t *testing.T) {
	imitate(t, false, func(g *imitation) {
		g.keepUp(4, 5)
		stuck, kinds := g.ends[0], map[string]bool{}
		for i := range 18 {
			g.commitAt([3]int64{stuck, g.ends[1], g.ends[2]})
			kinds = g.run(5, 1)
			require.True(g, i > 10 || len(kinds) == 0, "%d: %v", i, kinds)
		}
		require.Equal(g, map[string]bool{"stalled_partition": true}, kinds)
	})
}

func TestAQuietTopicNeedsNoMembers(t *testing.T) {
	imitate(t, false, func(g *imitation) {
		g.keepUp(3, 5)
		g.commitAt(g.ends)
		g.run(120, 0)
		require.Empty(g, g.keepUp(1, 10))
	})
}

func TestOneStallDoesNotExcuseTheNext(t *testing.T) {
	wiretest.LongTest(t)
	imitate(t, true, func(g *imitation) {
		require.Empty(g, g.keepUp(3, 5))
		for _, seconds := range []int{200, 80} {
			require.Equal(g, map[string]bool{"stalled_partition": true}, g.keepUp(1, seconds))
		}
	})
}

func TestACrashLoopIsAStall(t *testing.T) {
	wiretest.LongTest(t)
	cases := []struct{ commits, secondsDown int }{{3, 0}, {0, 3}, {3, 3}, {0, 0}}
	for _, c := range wiretest.Effort(t, cases[:2], cases) {
		imitate(t, true, func(g *imitation) {
			g.keepUp(c.commits, 5)
			for crash := range 16 {
				g.restart(c.secondsDown)
				if kinds := g.run(8, 1); crash >= 11 {
					require.Equal(g, map[string]bool{"stalled_partition": true}, kinds, "%+v, crash %d", c, crash)
				}
			}
			g.keepUp(1, 5)
			require.Empty(g, g.keepUp(2, 5), "it is mended")
		})
	}
}

func TestADeployIsNoStall(t *testing.T) {
	wiretest.LongTest(t)
	imitate(t, true, func(g *imitation) {
		g.keepUp(3, 5)
		deploys := wiretest.Effort(t, 4, 5) // more than the three owners in a row that are excused
		for range deploys {                 // each new member needs most of a minute for its first commit
			g.run(40, 1)
			g.restart(3)
			require.Empty(g, g.keepUp(1, 50))
			g.keepUp(8, 5)
		}
		for range 6 { // a rolling one hands a partition on several times
			g.restart(0)
			require.Empty(g, g.run(8, 1))
		}
		g.restart(120)
		require.Empty(g, g.keepUp(1, 50), "it was stopped for a while")
	})
}

// Java's consumer hands over 500 records of one partition, and commits with its next poll.
func TestASlowGroupThatDrainsOnePartitionAtATime(t *testing.T) {
	wiretest.LongTest(t)
	cases := []struct{ secondsPerPoll, input, backlog int }{{25, 10, 3000}, {12, 10, 3000}, {12, 20, 0}}
	for _, c := range wiretest.Effort(t, cases[:2], cases) {
		imitate(t, true, func(g *imitation) {
			var done [3]int64
			for p := range int32(3) {
				g.send(p, c.backlog)
			}
			g.commitAt(done)
			isSlow := 3*c.input*c.secondsPerPoll > 500
			for poll := range 180 / c.secondsPerPoll {
				kinds := g.run(c.secondsPerPoll, c.input)
				if !isSlow {
					require.Empty(g, kinds, "it catches up")
				} else if (poll+1)*c.secondsPerPoll > 60 {
					require.Equal(g, map[string]bool{"input_faster": true}, kinds, "%+v, poll %d", c, poll)
					require.NotZero(g, g.c.watcher.Look().Group("billing").Rate)
				}
				for p, left := poll%3, int64(500); left > 0 && done != g.ends; p = (p + 1) % 3 {
					n := min(left, g.ends[p]-done[p])
					done[p], left = done[p]+n, left-n
				}
				g.commitAt(done)
			}
			if isSlow {
				g.shows("/groups", "too slow")
				g.shows("/groups/billing", "arrive in 3 partitions")
				g.run(75, c.input)
				require.Equal(g, map[string]bool{"stalled_partition": true}, g.run(1, c.input), "it has stopped")
			}
		})
	}
}

// The sizes are those of Java's consumer with KIP-848, which finished 1,000 records between two commits.
func TestUnevenCommitsDoNotHideFastInput(t *testing.T) {
	wiretest.LongTest(t)
	imitate(t, true, func(g *imitation) {
		var done [3]int64
		g.commitAt(done)
		for i, size := range []int64{1000, 1000, 1000, 1000, 500, 1500, 1000, 500, 1000, 1500, 1000} {
			kinds := g.run(25, 20)
			if i >= 3 {
				require.Equal(g, map[string]bool{"input_faster": true}, kinds, i)
			}
			for p := range done {
				done[p] += size / 3
			}
			g.commitAt(done)
			g.run(2, 20)
		}

		for range 6 { // the input has ended
			g.run(10, 0)
			done[2] += 150
			g.commitAt(done)
		}
		require.Empty(g, g.run(5, 0))
	})
}

func TestAStuckPartitionIsNoFastInput(t *testing.T) {
	imitate(t, true, func(g *imitation) {
		kinds := map[string]bool{}
		for range 20 {
			maps.Copy(kinds, g.run(5, 5))
			g.commitAt([3]int64{g.ends[0], 3, g.ends[2]})
		}
		require.Equal(g, map[string]bool{"stalled_partition": true}, kinds)
		require.Regexp(g, `<b class="tag bad" title="Partition orders-1 [^"]*">stalled partition</b>`, g.get("/groups"))
	})
}

func TestATransactionIsACauseOnlyIfItIsLongerThanUsual(t *testing.T) {
	wiretest.LongTest(t)
	imitate(t, true, func(g *imitation) {
		session, err := txn.New(g.Context(), g.cl, "sink", txn.TransactionTimeout(15*time.Minute))
		require.NoError(g, err)
		defer session.Shutdown(g.Context())
		checkpoint := func(seconds int) map[string]bool {
			tx, err := session.Begin(g.Context())
			require.NoError(g, err)
			_, err = tx.Send(g.Context(), order("a"))
			require.NoError(g, err)
			kinds := g.run(seconds, 0)
			require.NoError(g, tx.Commit(g.Context()))
			g.ends[0] += 2 // with the marker
			g.commitAt(g.ends)
			g.run(2, 0)
			return kinds
		}
		g.commitAt(g.ends)
		require.Equal(g, map[string]bool{"open_transaction": true}, checkpoint(60))
		checkpoint(60)
		require.Empty(g, checkpoint(60))
		require.Equal(g, map[string]bool{"open_transaction": true}, checkpoint(100))
	})
}

func TestATopicsChartHasTheGroupsThatAreFurthestBehind(t *testing.T) {
	bubble(t, func(s *site) {
		for range 4 {
			s.write(order("a"))
			time.Sleep(10 * time.Minute)
		}
		for group, offset := range map[string]int64{"a": 4, "b": 4, "c": 4, "w": 3, "x": 2, "y": 1, "z": 0} {
			s.commit(group, offset)
		}
		s.get("/groups")
		time.Sleep(3 * time.Second)
		var shown []string
		for _, m := range regexp.MustCompile(`<i class="g\d"></i><b>(\w+)`).FindAllStringSubmatch(s.get("/topics/orders"), -1) {
			shown = append(shown, m[1])
		}
		require.Equal(s, []string{"x", "y", "z"}, shown)
	})
}

func TestEachCauseHasItsWords(t *testing.T) {
	require.Len(t, causeLabels, len(facts.Kinds()))
	for _, kind := range facts.Kinds() {
		require.NotEmpty(t, causeWords(facts.Cause{Kind: kind}), kind)
	}
}
