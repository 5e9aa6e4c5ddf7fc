package consumer_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/logpeer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

var stopAtReplaced = consumer.OnTopicReplaced(consumer.ReplacedStop)

// withoutAutoCreation is withFleet for tests that recreate a topic at once. A late Metadata request could create it first.
func withoutAutoCreation(t *testing.T, n int, f func(t *testing.T, fl *fleet), opts ...fakebroker.Option) {
	t.Helper()
	withFleet(t, n, f, append(opts, fakebroker.Config("auto.create.topics.enable", "false"))...)
}

// recreate deletes "orders", and creates it again after a while with one partition and n records. Their values begin at 1000.
func (fl *fleet) recreate(after time.Duration, n int) {
	fl.t.Helper()
	_, err := admin.New(fl.cl).DeleteTopics(fl.t.Context(), "orders")
	require.NoError(fl.t, err)
	time.Sleep(after)
	require.NoError(fl.t, fl.k.CreateTopic(fl.t.Context(), fakebroker.TopicSpec{Name: "orders", Partitions: 1}))
	write(fl.t, fl.cl, "orders", 1000, n)
}

// slowly notes the records of the new topic, and takes its time for each record.
func slowly(fresh *tally) consumer.Handler {
	return func(_ context.Context, r consumer.Record) error {
		time.Sleep(100 * time.Millisecond)
		if len(r.Value) > 3 {
			fresh.add(r)
		}
		return nil
	}
}

func bothProtocols(t *testing.T, f func(t *testing.T, fl *fleet, opts ...consumer.Option)) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) { f(t, fl, consumer.GroupProtocol(protocol)) })
		})
	}
}

// The loop continues after each error, as that of the manual does.
func TestALoopReadsARecreatedTopicUnlessItMayStoreOffsets(t *testing.T) {
	type options = []consumer.Option
	topics, group, manual := consumer.Topics("orders"), consumer.Group("g"), consumer.ManualCommit()
	for name, c := range map[string]struct {
		options options
		want    int
	}{
		"no group":               {options{topics}, 700},
		"Assign":                 {options{consumer.Assign("orders", 0)}, 700},
		"KIP-848":                {options{topics, group}, 700},
		"classic":                {options{topics, group, consumer.GroupProtocol("classic")}, 700},
		"Pattern":                {options{consumer.Pattern("ord.*"), group}, 700},
		"ManualCommit":           {options{topics, group, manual}, 0},
		"ManualCommit and Adopt": {options{topics, group, manual, consumer.OnTopicReplaced(consumer.ReplacedAdopt)}, 700},
		"Stop":                   {options{topics, stopAtReplaced}, 0},
	} {
		for _, away := range []time.Duration{0, 30 * time.Second} {
			t.Run(fmt.Sprint(name, " ", away), func(t *testing.T) {
				withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
					cl, log := logging(t, fl.k, slog.LevelWarn)
					defer cl.Close()
					reader, err := consumer.New(cl, c.options...)
					require.NoError(t, err)
					time.AfterFunc(10*time.Second, func() {
						write(t, fl.cl, "orders", 0, 300)
						time.Sleep(10 * time.Second)
						fl.recreate(away, 700)
					})

					var fresh tally
					for r, err := range reader.Records(within(t, 2*time.Minute)) {
						if err == nil && len(r.Value) > 3 {
							fresh.add(r)
						}
					}
					require.Equal(t, c.want, fresh.len())
					require.NotEmpty(t, log.Lines("the topic was deleted and created again"))
					require.Equal(t, c.want == 0, len(log.Lines("restart or seek")) > 0, "advice is for a consumer that has stopped")
					if c.want == 0 {
						require.ErrorIs(t, cl.Live(), consumer.ErrTopicReplaced)
						require.NoError(t, reader.SeekToBeginning())
					}
					require.NoError(t, cl.Live())
				})
			})
		}
	}
}

func TestRunReadsAllOfAnAdoptedTopic(t *testing.T) {
	bothProtocols(t, func(t *testing.T, fl *fleet, opts ...consumer.Option) {
		write(t, fl.cl, "orders", 0, 100)
		c, fresh := fl.member(append(opts, consumer.OnTopicReplaced(consumer.ReplacedAdopt))...), &tally{}
		stop := running(t, c, slowly(fresh), consumer.Concurrency(1))
		_, err := fl.k.AwaitGroup(t.Context(), "g", fakebroker.GroupIs("Stable"))
		require.NoError(t, err)
		time.Sleep(time.Second)
		fl.recreate(0, 200)
		time.Sleep(2 * time.Minute)
		require.ErrorIs(t, stop(), context.Canceled)
		require.Equal(t, 200, fresh.len())
		require.Equal(t, map[int32]int64{0: 200}, fl.committed(0))
	})
}

// When Run ends it goes back to what is done. That offset means nothing in the new topic.
func TestRunDoesNotCarryItsOffsetIntoTheNewTopic(t *testing.T) {
	for name, policy := range map[string]consumer.ReplacedPolicy{"adopt": consumer.ReplacedAdopt, "stop": consumer.ReplacedStop} {
		t.Run(name, func(t *testing.T) {
			withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 100)
				c, fresh := fl.member(consumer.OnTopicReplaced(policy), consumer.ManualCommit()), &tally{}
				stop := running(t, c, slowly(fresh), consumer.Concurrency(1))
				time.Sleep(time.Second)
				fl.recreate(0, 200)
				time.Sleep(3 * time.Second)
				if err := stop(); policy == consumer.ReplacedStop {
					require.ErrorIs(t, err, consumer.ErrTopicReplaced)
					require.Error(t, c.Run(within(t, time.Minute), slowly(fresh)))
					require.Zero(t, fresh.len(), "until a Seek")
					require.ErrorIs(t, c.Partitions()[0].Halted, consumer.ErrTopicReplaced)
					require.NoError(t, c.SeekToBeginning())
				}
				require.NoError(t, readAll(t, "Run", c, fresh, 200))
			})
		})
	}
}

// A partition that starts at a committed offset has no topic id until it reads a record.
func TestRunDoesNotCarryItsStartIntoTheNewTopic(t *testing.T) {
	withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 6)
		c, err := consumer.New(fl.cl, consumer.Group("g"), consumer.Assign("orders", 0), consumer.From(consumer.Latest),
			consumer.OnTopicReplaced(consumer.ReplacedAdopt))
		require.NoError(t, err)
		defer c.Close()
		stop := running(t, c, func(context.Context, consumer.Record) error { return consumer.Permanent(io.ErrNoProgress) })
		time.Sleep(1100 * time.Millisecond)
		fl.recreate(0, 20)
		time.Sleep(time.Minute)
		require.ErrorIs(t, stop(), io.ErrNoProgress)

		require.Zero(t, fl.committed(0)[0])
		require.Zero(t, take(t, c, 1)[0].Offset)
	})
}

func TestRecordsOfTheOldTopicAreNotCommittedForTheNewOne(t *testing.T) {
	withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		c := fl.member(consumer.OnTopicReplaced(consumer.ReplacedAdopt), consumer.ManualCommit())
		old := take(t, c, 100)
		fl.recreate(0, 200)
		fresh := take(t, c, 1)
		require.ErrorIs(t, c.CommitRecords(t.Context(), old[99]), consumer.ErrTopicReplaced)
		require.Empty(t, fl.committed(0))
		require.NoError(t, c.CommitRecords(t.Context(), fresh...))
		require.Equal(t, map[int32]int64{0: 1}, fl.committed(0))
	})
}

func TestOnePollOfBothTopicsCommitsNothingOfTheNewOne(t *testing.T) {
	withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		c := fl.member(consumer.OnTopicReplaced(consumer.ReplacedAdopt))
		take(t, c, 40)
		fl.recreate(0, 200)
		time.Sleep(4 * time.Second)
		list, err := c.Poll(t.Context(), 500)
		require.NoError(t, err)
		require.Len(t, list, 260)
		time.Sleep(10 * time.Second)
		require.Zero(t, fl.committed(0)[0], "they are not done yet")
	})
}

func TestMemberHaltsAtATopicThatWasAwayForAWhile(t *testing.T) {
	bothProtocols(t, func(t *testing.T, fl *fleet, opts ...consumer.Option) {
		write(t, fl.cl, "orders", 0, 100)
		c, fresh := fl.member(append(opts, stopAtReplaced)...), &tally{}
		go func() {
			time.Sleep(30 * time.Second)
			fl.recreate(10*time.Second, 200)
		}()
		require.ErrorIs(t, c.Run(within(t, 10*time.Minute), slowly(fresh)), consumer.ErrTopicReplaced)
		require.Zero(t, fresh.len())
		time.Sleep(10 * time.Second)
		require.NoError(t, c.SeekToBeginning())
		require.NoError(t, readAll(t, "Run", c, fresh, 200))
	})
}

// With KIP-848 the group revokes the partition and assigns it again. By then the member has committed offset 0 for it.
func TestAMemberAtLatestStaysHaltedUntilSeek(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
			c := fl.member(consumer.GroupProtocol(protocol), consumer.From(consumer.Latest), stopAtReplaced)
			time.AfterFunc(20100*time.Millisecond, func() { fl.recreate(0, 20) })
			for ctx := within(t, time.Minute); ctx.Err() == nil; {
				records, _ := c.Poll(ctx, 0)
				require.Zero(t, len(records), protocol)
			}
			require.ErrorIs(t, c.Partitions()[0].Halted, consumer.ErrTopicReplaced)
			require.Equal(t, map[int32]int64{0: 0}, fl.committed(0))

			require.NoError(t, c.SeekToBeginning())
			require.Zero(t, take(t, c, 20)[0].Offset)
		})
	}
}

// Without an offset, a restart at Latest would skip the new topic's records.
func TestManualCommitsOfAssignStartTheNewTopicIfTheOldOneHadAnOffset(t *testing.T) {
	for _, commits := range []bool{true, false} {
		withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
			c, err := consumer.New(fl.cl, consumer.Group("g"), consumer.Assign("orders", 0), consumer.ManualCommit(),
				consumer.From(consumer.Latest))
			require.NoError(t, err)
			defer c.Close()
			time.AfterFunc(time.Second, func() { write(t, fl.cl, "orders", 0, 6) })
			take(t, c, 6)
			want := map[int32]int64{}
			if commits {
				require.NoError(t, c.Commit(t.Context()))
				want[0] = 0
			}

			fl.recreate(0, 20)
			_, err = c.Poll(within(t, time.Minute), 0)
			require.ErrorIs(t, err, consumer.ErrTopicReplaced)
			require.NoError(t, c.Close())
			require.Equal(t, want, fl.committed(0))
		})
	}
}

func TestSeekIntoTheNewTopicForgetsTheLeaderEpoch(t *testing.T) {
	bubble(t, 2, func(t *testing.T, k *logpeer.Cluster) {
		k.Topic("t", 1)
		k.MoveLeader("t", 0, 2)
		k.Announce("t")
		k.Append(t, "t", 0, 5, 0)
		c := consume(t, k, consumer.Assign("t", 0), consumer.From(consumer.Earliest), stopAtReplaced)
		take(t, c, 5)
		k.ReplaceTopic("t", 1)
		k.Append(t, "t", 0, 3, 0)
		_, err := c.Poll(within(t, time.Minute), 1)
		require.ErrorIs(t, err, consumer.ErrTopicReplaced)
		require.NoError(t, c.SeekToBeginning())
		requireRuns(t, take(t, c, 3), nil)
	})
}

func TestAResetThatSkipsRecordsIsAWarning(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1000)
		first := fl.member()
		take(t, first, 10)
		require.NoError(t, first.Commit(t.Context()))
		require.NoError(t, first.Close())
		_, err := admin.New(fl.cl).DeleteRecords(t.Context(), map[admin.TopicPartition]int64{tp("orders", 0): 11})
		require.NoError(t, err)
		cl, w := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		for _, group := range []string{"new", "g"} {
			require.Empty(t, w.Lines("position reset"), "the first start of a group is no reset")
			c, err := consumer.New(cl, consumer.Group(group), consumer.Topics("orders"))
			require.NoError(t, err)
			take(t, c, 989)
			time.Sleep(time.Second)
		}
		require.Len(t, w.Lines("WARN", "partitions=orders-0 records=1 ", "offset 10 -> 11"), 1, fmt.Sprint(w.Lines()))
	})
}

func TestAnOffsetOfTheNewTopicIsCommittedAlthoughTheOldOneHadIt(t *testing.T) {
	withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 4)
		c := fl.member(consumer.OnTopicReplaced(consumer.ReplacedAdopt))
		for range 2 {
			take(t, c, 4)
			require.NoError(t, c.Commit(t.Context()))
			require.Equal(t, map[int32]int64{0: 4}, fl.committed(0))
			fl.recreate(0, 4)
		}
	})
}

func TestStoredOffsetsAreFoundByAClientThatKnewTheOldTopic(t *testing.T) {
	withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
		cl, _ := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		_, err := cl.AwaitTopics(t.Context(), "orders")
		require.NoError(t, err)
		fl.recreate(0, 3)
		c, err := consumer.New(cl, consumer.Group("g"), consumer.Assign("orders", 0), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		take(t, c, 3)
	})
}

func TestADeletedTopicIsAWarning(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		cl, w := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"))
		require.NoError(t, err)
		nothing(t, c, 20*time.Second)
		_, err = admin.New(fl.cl).DeleteTopics(t.Context(), "orders")
		require.NoError(t, err)
		nothing(t, c, 30*time.Second)
		require.Len(t, w.Lines("WARN", "topic orders does not exist"), 1)
	})
}

func TestAPatternHaltsAtATopicThatWasAwayForAWhile(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		c, err := consumer.New(fl.cl, consumer.Pattern("ord.*"), consumer.From(consumer.Earliest), stopAtReplaced,
			func(c *consumer.Config) { c.DiscoverEvery = 5 * time.Second })
		require.NoError(t, err)
		take(t, c, 1)
		fl.recreate(20*time.Second, 1)
		_, err = c.Poll(within(t, time.Minute), 1)
		require.ErrorIs(t, err, consumer.ErrTopicReplaced)
	}, fakebroker.Config("auto.create.topics.enable", "false"))
}

func TestACommitDoesNotReachTheTopicThatTookTheName(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 50)
		a := fl.member(consumer.AutoCommit(time.Hour))
		_, err := a.Poll(within(t, time.Minute), 40)
		require.NoError(t, err)
		name := "orders"
		req := message.NewDeleteTopicsRequest()
		req.Topics, req.TimeoutMs = []message.DeleteTopicState{{Name: &name}}, 10000
		_, err = fl.cl.Request(within(t, time.Minute), client.Controller(), req)
		require.NoError(t, err)
		require.NoError(t, fl.k.CreateTopic(context.Background(), fakebroker.TopicSpec{Name: "orders", Partitions: 1}))
		a.Client().RefreshMetadata()
		time.Sleep(5 * time.Second)
		require.Error(t, a.Commit(within(t, time.Minute)))
		g, err := fl.k.Group(context.Background(), "g")
		require.NoError(t, err)
		require.Empty(t, g.Offsets)
		a.Shutdown(context.Background())
	})
}

func TestOffsetsOfADeletedTopicAreNotThoseOfTheNewOne(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 50)
		a := fl.member()
		rs, err := a.Poll(within(t, time.Minute), 40)
		require.NoError(t, err)
		require.NoError(t, a.CommitRecords(within(t, time.Minute), rs...))
		require.NoError(t, a.Shutdown(context.Background()))
		name := "orders"
		req := message.NewDeleteTopicsRequest()
		req.Topics, req.TimeoutMs = []message.DeleteTopicState{{Name: &name}}, 10000
		_, err = fl.cl.Request(within(t, time.Minute), client.Controller(), req)
		require.NoError(t, err)
		require.NoError(t, fl.k.CreateTopic(context.Background(), fakebroker.TopicSpec{Name: "orders", Partitions: 1}))
		cl, err := client.New(client.Cluster(fl.k)) // the old one's metadata knows the old topic
		require.NoError(t, err)
		write(t, cl, "orders", 0, 45)
		require.NoError(t, cl.Shutdown(context.Background()))
		b := fl.member()
		rs, err = b.Poll(within(t, time.Minute), 100)
		require.NoError(t, err)
		require.Zero(t, rs[0].Offset)
	})
}

// Offsets of a topic that was deleted are not committed for another that took its name.
func TestAnAssignedConsumerDoesNotCommitForTheTopicThatTookTheName(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 50)
		a := fl.alone([]int32{0}, consumer.AutoCommit(time.Hour))
		fl.poll(a, 40)
		name := "orders"
		req := message.NewDeleteTopicsRequest()
		req.Topics, req.TimeoutMs = []message.DeleteTopicState{{Name: &name}}, 10000
		_, err := fl.cl.Request(within(t, time.Minute), client.Controller(), req)
		require.NoError(t, err)
		require.NoError(t, fl.k.CreateTopic(context.Background(), fakebroker.TopicSpec{Name: "orders", Partitions: 1}))
		a.Client().RefreshMetadata()
		time.Sleep(5 * time.Second)
		require.ErrorIs(t, a.Commit(within(t, time.Minute)), errcode.UnknownTopicId)
		require.Empty(t, fl.stored())
		require.ErrorIs(t, a.Shutdown(context.Background()), errcode.UnknownTopicId)
	})
}

// Commits that wait together share a request, in which the last offset of a partition stands for the earlier ones. It
// cannot stand for an offset of another topic.
func TestQueuedCommitsOfADeletedTopicAndItsSuccessorHaveTheirOwnResults(t *testing.T) {
	for name, start := range map[string]func(*fleet) *consumer.Consumer{
		"member":   func(fl *fleet) *consumer.Consumer { return fl.member(consumer.ManualCommit()) },
		"assigned": func(fl *fleet) *consumer.Consumer { return fl.alone([]int32{0}, consumer.ManualCommit()) },
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 5)
				c := start(fl)
				fl.poll(c, 5)
				present, deleted := c.Client().Topology().Topic("orders").ID, wire.UUID{1}
				commit := func(at int64, topic wire.UUID) <-chan error {
					result := make(chan error, 1)
					offsets := map[consumer.TopicPartition]consumer.Offset{tp("orders", 0): consumer.Offset{At: at}.WithTopicID(topic)}
					go func() { result <- c.CommitOffsets(t.Context(), offsets) }()
					time.Sleep(time.Millisecond)
					return result
				}

				fl.k.Inject(fault.On(wire.KeyOffsetCommit).Delay(time.Second))
				commit(1, present) // the next ones queue behind it
				old, successor := commit(90, deleted), commit(2, present)
				require.ErrorIs(t, <-old, errcode.UnknownTopicId)
				require.NoError(t, <-successor)

				commit(3, present)
				successor, old = commit(4, present), commit(90, deleted)
				require.ErrorIs(t, <-old, errcode.UnknownTopicId)
				require.NoError(t, <-successor)
				require.NoError(t, c.Close())
				require.Equal(t, map[int32]int64{0: 4}, fl.stored())
			})
		})
	}
}
