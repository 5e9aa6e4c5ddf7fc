package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// only replaces the topics of a member.
func only(topics ...string) consumer.Option { return func(c *consumer.Config) { c.Topics = topics } }

func (l *tally) handle(_ context.Context, r consumer.Record) error {
	l.add(r)
	return nil
}

// failingOnce returns a handler that fails each first attempt, and must get only records of its topic.
func (l *tally) failingOnce(t *testing.T, topic string) consumer.Handler {
	return func(ctx context.Context, r consumer.Record) error {
		assert.Equal(t, topic, r.Topic)
		if consumer.Attempt(ctx) == 1 {
			return errWrite
		}
		return l.handle(ctx, r)
	}
}

func TestARetryGoesToAConsumerOfItsTopic(t *testing.T) {
	for protocol, partitions := range pairs(t, groupProtocols, []int{1, 4}) {
		t.Run(fmt.Sprint(protocol, "/", partitions), func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				tallies := map[string]*tally{"orders": {}, "refunds": {}}
				for topic, l := range tallies {
					running(t, fl.member(quiet, only(topic), consumer.GroupProtocol(protocol)), l.failingOnce(t, topic),
						consumer.RetryTopic("retry", 10*time.Second), consumer.DeadLetter("dead"))
				}
				for i := range 20 { // the retries of both topics keep coming
					write(t, fl.cl, "orders", 2*i, 2)
					write(t, fl.cl, "refunds", 2*i, 2)
					time.Sleep(3 * time.Second)
				}
				time.Sleep(time.Minute)
				for _, l := range tallies {
					l.once(t, 40)
				}
			}, fakebroker.Topic("refunds", 1), fakebroker.Topic("retry", partitions), fakebroker.Topic("dead", 1))
		})
	}
}

func TestARetryOfADroppedTopicGoesToTheHandlerWithAWarning(t *testing.T) {
	for name, opt := range map[string]consumer.Option{"service": nil, "job": consumer.UntilEnd()} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "refunds", 0, 5)
			var l tally
			retries := consumer.RetryTopic("retry", 20*time.Second)
			old := fl.member(quiet, only("refunds"))
			running(t, old, l.failingOnce(t, "refunds"), retries)
			time.Sleep(5 * time.Second)
			require.NoError(t, old.Close())

			time.Sleep(20 * time.Second)
			c, log := fl.logged(quiet, opt)
			running(t, c, l.handle, retries)
			time.Sleep(time.Minute)
			l.once(t, 5)
			require.NotEmpty(t, log.Lines("no member of the group reads", "topic=refunds"), name)
			require.Empty(t, log.Lines("it waits for attempt"), "no handler is at fault")
		}, fakebroker.Topic("refunds", 1), fakebroker.Topic("retry", 1))
	}
}

// The reader of the stray has stopped using the retry topic, so no member can take it.
func TestAStrayThatNoMemberTakesBlocksNoOtherRetry(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "refunds", 0, 1)
		var orders, refunds tally
		retries := consumer.RetryTopic("retry", 10*time.Second)
		other := fl.member(quiet, only("refunds"))
		stop := running(t, other, refunds.failingOnce(t, "refunds"), retries)
		time.Sleep(5 * time.Second)
		_ = stop()
		stop = running(t, other, refunds.handle)

		running(t, fl.member(quiet), orders.failingOnce(t, "orders"), retries)
		time.Sleep(30 * time.Second)
		write(t, fl.cl, "orders", 0, 5)
		time.Sleep(3 * time.Minute)
		orders.once(t, 5)
		ends, err := fl.k.Offsets("retry", 0)
		require.NoError(t, err)
		require.Less(t, ends.HighWatermark, int64(15), "the stray goes round too fast")

		_ = stop()
		running(t, other, refunds.handle, retries)
		time.Sleep(2 * time.Minute)
		refunds.once(t, 1)
	}, fakebroker.Topic("refunds", 1), fakebroker.Topic("retry", 1))
}

func TestAStaticMemberReadsWhatItsNewReleaseAsksFor(t *testing.T) {
	pattern := func(c *consumer.Config) { c.Topics, c.Pattern = nil, "orders|refunds" }
	both := only("orders", "refunds")
	for name, tc := range map[string]struct {
		group, before, after consumer.Option
		deployed, refunds    int
	}{
		"range drops":         {consumer.Assignors("range"), both, only("orders"), 2, 0},
		"cooperative drops":   {consumer.Assignors("cooperative-sticky"), both, only("orders"), 2, 0},
		"a follower adds":     {consumer.Assignors("range"), only("orders"), both, 1, 20},
		"names for a pattern": {consumer.GroupProtocol("consumer"), pattern, only("orders"), 2, 0},
		"another pattern": {consumer.GroupProtocol("consumer"), pattern,
			func(c *consumer.Config) { c.Topics, c.Pattern = nil, "orders" }, 2, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				var orders, refunds tally
				start := func(id int, topics consumer.Option) *consumer.Consumer {
					c := fl.member(quiet, tc.group, topics, consumer.InstanceID(fmt.Sprint("pod-", id)))
					running(t, c, func(ctx context.Context, r consumer.Record) error {
						return map[string]*tally{"orders": &orders, "refunds": &refunds}[r.Topic].handle(ctx, r)
					})
					time.Sleep(15 * time.Second)
					return c
				}
				pods := []*consumer.Consumer{start(0, tc.before), start(1, tc.before)}
				for _, id := range []int{1, 0}[:tc.deployed] {
					require.NoError(t, pods[id].Close())
					start(id, tc.after)
				}

				write(t, fl.cl, "orders", 0, 20)
				write(t, fl.cl, "refunds", 0, 20)
				time.Sleep(15 * time.Second)
				orders.once(t, 20)
				refunds.once(t, tc.refunds)
			}, fakebroker.Topic("refunds", 2))
		})
	}
}

func TestAStaticMemberMayChangeItsRetryTopic(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		var l tally
		start := func(id, topic string) *consumer.Consumer {
			c := fl.member(quiet, consumer.InstanceID(id))
			running(t, c, l.failingOnce(t, "orders"), consumer.RetryTopic(topic, time.Minute))
			time.Sleep(10 * time.Second)
			return c
		}
		start("a", "old")
		b := start("b", "old")
		write(t, fl.cl, "orders", 0, 20)
		time.Sleep(time.Second)
		require.NoError(t, b.Close())
		start("b", "new")
		time.Sleep(time.Minute)
		l.once(t, 20)
	}, fakebroker.Topic("old", 2), fakebroker.Topic("new", 2))
}

func TestARestartedJobWaitsForThePartitionsOfItsPredecessor(t *testing.T) {
	for _, partitions := range []int{1, 4} {
		withFleet(t, partitions, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 100)
			killed, _ := fl.logged(quiet, consumer.UntilEnd())
			take(t, killed, 1)
			killed.Abandon()

			time.Sleep(5 * time.Second)
			var l tally
			c, log := fl.logged(quiet, consumer.UntilEnd())
			require.NoError(t, c.Run(t.Context(), l.handle))
			l.once(t, 100)
			require.NotEmpty(t, log.Lines("another member may be slow or dead"))
		})
	}
}

func TestOnlyAMemberThatWaitsForAnotherSaysSo(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		first, _ := fl.logged(quiet)
		idle(t, first)
		awaitClaims(t, first, 1)
		surplus, log := fl.logged(quiet)
		idle(t, surplus)
		time.Sleep(time.Minute)
		require.Empty(t, log.String())

		first.Abandon()
		require.NoError(t, surplus.Close())
		next, log := fl.logged(quiet)
		idle(t, next)
		time.Sleep(30 * time.Second)
		require.NotEmpty(t, log.Lines("another member may be slow or dead"))
	})
}

func TestARestartAfterAReplacedTopicSkipsNothing(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		withFleet(t, 3, func(t *testing.T, fl *fleet) {
			var l tally
			opts := []consumer.Option{consumer.GroupProtocol(protocol), consumer.From(consumer.Latest), stopAtReplaced}
			c, ended := fl.member(opts...), make(chan error)
			go func() { ended <- c.Run(t.Context(), l.handle) }()
			awaitClaims(t, c, 3)

			_, err := fl.admin().DeleteTopics(t.Context(), "orders")
			require.NoError(t, err)
			require.NoError(t, fl.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "orders", Partitions: 3}))
			require.ErrorIs(t, <-ended, consumer.ErrTopicReplaced)
			c.Abandon() // as log.Fatal does

			for p := range int32(3) {
				fl.writeTo("orders", p, 10)
			}
			_, seen := fl.fresh(protocol, quiet)
			time.Sleep(time.Minute)
			for p := range int32(3) {
				require.EqualValues(t, 10, seen.of("orders", p).Load(), "%s: partition %d", protocol, p)
			}
		}, fakebroker.Config("auto.create.topics.enable", "false"))
	}
}

func TestTenEvenKeysWithSlowCallsRepeatNothingInARebalance(t *testing.T) {
	for seed := range uint64(3) {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			random := rand.New(rand.NewPCG(seed, 0))
			fl.writeKeys(4000, func(int) string { return fmt.Sprint(random.IntN(10)) })
			var l tally
			c := fl.member(quiet, consumer.Assignors("cooperative-sticky"))
			running(t, c, func(ctx context.Context, r consumer.Record) error {
				time.Sleep(time.Second)
				return l.handle(ctx, r)
			})
			time.Sleep(3 * time.Minute)

			require.NoError(t, c.Subscribe("refunds"))
			time.Sleep(3 * time.Minute)
			require.Less(t, l.len(), 4000)
			require.EqualValues(t, l.len(), fl.offset())
		}, fakebroker.Topic("refunds", 1))
	}
}

func TestCloseStartsNoCallThatCannotEndInTime(t *testing.T) {
	for seed := range uint64(4) {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			random := rand.New(rand.NewPCG(seed, 0))
			fl.writeKeys(2000, func(int) string { return fmt.Sprint(random.IntN(10)) })
			c := fl.member(quiet)
			running(t, c, func(_ context.Context, r consumer.Record) error {
				time.Sleep(1500*time.Millisecond + time.Duration(r.Offset%4)*time.Second)
				return nil
			})
			time.Sleep(3 * time.Minute)
			require.NoError(t, c.Close())
		})
	}
}

func TestLatestSkipsTheHistoryOfAPartitionThatWasOffline(t *testing.T) {
	for offline := range int32(3) {
		withFleet(t, 3, func(t *testing.T, fl *fleet) {
			for p := range int32(3) {
				fl.writeTo("orders", p, 5)
			}
			refusal := fl.k.Inject(fault.ListOffsets().Topic("orders").Partition(offline).Error(errcode.LeaderNotAvailable))
			first, _ := fl.fresh("consumer", quiet)
			require.NoError(t, first.Close())
			_, seen := fl.fresh("consumer", quiet)

			fl.writeTo("orders", offline, 1) // producers may reach the partition first
			refusal.Remove()
			time.Sleep(15 * time.Second)
			require.EqualValues(t, 1, seen.of("orders", offline).Load())
		})
	}
}

// sarama commits only the partitions of which it has had records. The others may also be added ones that it has not
// come to, or have records with old event times, so none is skipped.
func TestLatestAfterAClientThatCommitsNoQuietPartition(t *testing.T) {
	withFleet(t, 4, func(t *testing.T, fl *fleet) {
		for p := range int32(4) {
			fl.writeTo("orders", p, 10)
		}
		time.Sleep(time.Minute)
		fl.writeTo("orders", 2, 1)
		_, err := fl.admin().AlterGroupOffsets(t.Context(), "g",
			map[admin.TopicPartition]admin.NewOffset{tp("orders", 2): {Offset: 11}})
		require.NoError(t, err)
		time.Sleep(time.Minute)
		fl.writeTo("orders", 1, 2) // while no member runs

		var seen counts
		c, log := fl.logged(quiet, consumer.From(consumer.Latest))
		running(t, c, func(_ context.Context, r consumer.Record) error {
			seen.of(r.Topic, r.Partition).Add(1)
			return nil
		})
		time.Sleep(15 * time.Second)
		for p, want := range []int{10, 12, 0, 10} {
			require.EqualValues(t, want, seen.of("orders", int32(p)).Load(), "partition %d", p)
		}
		require.Len(t, log.Lines("may be older than the group", "orders-0", "records=30"), 1)
	})
}

func TestATopicWithoutALeaderKeepsNoOtherFromStarting(t *testing.T) {
	for name, opt := range map[string]consumer.Option{
		"member": only("orders", "thin"),
		"assigned": func(c *consumer.Config) {
			c.Topics, c.From = nil, consumer.ByDuration(time.Second)
			c.Assigned = []consumer.Assignment{{TopicPartition: tp("orders", 0)}, {TopicPartition: tp("thin", 0)}}
		},
	} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			require.NoError(t, fl.k.Reassign(t.Context(), "thin", 0, 3))
			require.NoError(t, fl.k.Reassign(t.Context(), "orders", 0, 1, 2))
			require.NoError(t, fl.k.Stop(t.Context(), 3))
			_, seen := fl.fresh("consumer", quiet, opt)
			fl.writeTo("orders", 0, 5)
			time.Sleep(15 * time.Second)
			require.EqualValues(t, 5, seen.of("orders", 0).Load(), name)
		}, fakebroker.Brokers(3), fakebroker.Topic("thin", 1))
	}
}

func TestARestartOnEventHubsSkipsNothing(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		first, _ := fl.fresh("classic")
		fl.writeTo("orders", 0, 10)
		time.Sleep(time.Second)
		require.NoError(t, first.Close())
		fl.writeTo("orders", 0, 30)
		_, seen := fl.fresh("classic")
		require.EqualValues(t, 30, seen.of("orders", 0).Load())
	}, fakebroker.Profile("eventhubs-premium"))
}

func TestAJobThatIsLeftWithItsRetriesHasNotStalled(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(10, ownKey)
		c := fl.member(quiet, consumer.UntilEnd(), consumer.MaxPollInterval(20*time.Second))
		opts := []consumer.RunOption{consumer.RetryTopic("retry", 30*time.Second), consumer.Concurrency(1)}
		require.NoError(t, c.Run(t.Context(), failAll, opts...))
		require.NoError(t, c.Close())

		time.Sleep(30 * time.Second)
		c, log := fl.logged(quiet, consumer.UntilEnd(), consumer.MaxPollInterval(20*time.Second))
		require.NoError(t, c.Run(t.Context(), taking(5*time.Second), opts...))
		require.Empty(t, log.String())
	}, fakebroker.Topic("retry", 1))
}
