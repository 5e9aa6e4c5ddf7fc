package consumer_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/txn"
)

// rowTable stores rows together with each partition's position, as the manual's sink does.
type rowTable struct {
	mu        sync.Mutex
	positions map[int32]consumer.Stored
	rows      []int
}

func newRowTable() *rowTable { return &rowTable{positions: map[int32]consumer.Stored{}} }

func (d *rowTable) position(_ context.Context, tp consumer.TopicPartition) (consumer.Stored, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.positions[tp.Partition], nil
}

func (d *rowTable) write(_ context.Context, batch []consumer.Record) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range batch {
		if r.Offset >= d.positions[r.Partition].Next {
			d.positions[r.Partition] = consumer.Stored{Next: r.Offset + 1, TopicID: r.TopicID(), LeaderEpoch: &r.LeaderEpoch}
			d.rows = append(d.rows, numberOf(r))
		}
	}
	return nil
}

func (d *rowTable) count() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.rows)
}

// load runs a job that writes "orders" to the table.
func (d *rowTable) load(fl *fleet, opts ...consumer.Option) error {
	c := fl.member(append(opts, consumer.UntilEnd(), consumer.StoredOffset(d.position))...)
	return errors.Join(c.RunBatches(within(fl.t, time.Hour), d.write, consumer.PerPartition()), c.Close())
}

func (fl *fleet) topicID() string {
	found, err := admin.New(fl.cl).DescribeTopics(fl.t.Context(), "orders")
	require.NoError(fl.t, err)
	return found[0].ID.String()
}

func TestTheStoredOffsetWinsOverTheGroups(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		require.NoError(t, newRowTable().load(fl))
		require.EqualValues(t, 100, fl.groupOffset(0))

		emptied := newRowTable()
		require.NoError(t, emptied.load(fl))
		require.Equal(t, 100, emptied.count())

		restored := newRowTable()
		restored.positions[0] = consumer.Stored{Next: 60, TopicID: fl.topicID()}
		c := fl.member(consumer.StoredOffset(restored.position))
		batching(t, c, func(context.Context, []consumer.Record) error { return consumer.Unavailable(errWrite) })
		time.Sleep(10 * time.Second)
		require.EqualValues(t, 60, fl.groupOffset(0), "tools show the true lag")
		require.NoError(t, c.Close())
		require.NoError(t, restored.load(fl))
		require.Equal(t, 40, restored.count())

		late := newRowTable()
		require.NoError(t, late.load(fl, consumer.From(consumer.AtOffset(90))))
		require.Equal(t, 10, late.count())
	})
}

func TestRetentionMovesAStoredOffsetToTheOldestRecord(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		fl.deleteBefore("orders", 30)
		d := newRowTable()
		d.positions[0] = consumer.Stored{Next: 10, TopicID: fl.topicID()}
		require.NoError(t, d.load(fl, consumer.From(consumer.At(time.Now().Add(time.Hour)))))
		require.Equal(t, 70, d.count())
	})
}

func TestAPartitionWaitsWhileItsStoredOffsetFails(t *testing.T) {
	for name, fail := range map[string]func(context.Context) error{
		"at once": func(context.Context) error { return errors.New("the database is down") },
		"after its timeout": func(ctx context.Context) error {
			<-ctx.Done()
			return errors.Join(errors.New("the database is down"), ctx.Err())
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				fl.backlog(3, 10, 1)
				d := newRowTable()
				var up atomic.Bool
				c, _, log := fl.watched(consumer.StoredOffset(func(ctx context.Context, tp consumer.TopicPartition) (consumer.Stored, error) {
					if tp.Partition == 0 && !up.Load() {
						return consumer.Stored{}, fail(ctx)
					}
					return d.position(ctx, tp)
				}))
				batching(t, c, d.write, consumer.PerPartition())

				time.Sleep(5 * time.Second)
				require.Equal(t, 20, d.count(), "the other partitions do not wait")
				time.Sleep(2 * time.Minute)
				require.ErrorContains(t, c.Client().Ready(t.Context()), "orders-0 cannot start: StoredOffset: the database is down")
				require.NotEmpty(t, log.Lines("StoredOffset: the database is down"), log.String())

				up.Store(true)
				time.Sleep(70 * time.Second)
				require.Equal(t, 30, d.count())
				require.NoError(t, c.Client().Ready(t.Context()))
			})
		})
	}
}

func TestAStoredOffsetNeedsTheIDOfItsTopic(t *testing.T) {
	for want, stored := range map[string]consumer.Stored{
		"store Record.TopicID":        {Next: 5},
		"is not from Record.TopicID":  {Next: 5, TopicID: "orders"},
		"return the zero Stored if n": {Next: -1},
	} {
		t.Run(want, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 10)
				d := newRowTable()
				d.positions[0] = stored
				c := fl.member(consumer.StoredOffset(d.position))
				batching(t, c, d.write)
				time.Sleep(3 * time.Second)
				require.ErrorContains(t, c.Client().Ready(t.Context()), want)
				require.Zero(t, d.count())
			})
		})
	}
}

func TestAStoredOffsetBeyondTheEndHaltsItsPartition(t *testing.T) {
	for _, from := range []consumer.Where{consumer.Earliest, consumer.Nearest, consumer.At(time.Unix(1, 0))} {
		t.Run(from.String(), func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 10)
				d := newRowTable()
				d.positions[0] = consumer.Stored{Next: 11, TopicID: fl.topicID()}
				c := fl.member(consumer.From(from), consumer.StoredOffset(d.position))
				err := c.RunBatches(within(t, time.Minute), d.write)
				require.ErrorIs(t, err, consumer.ErrOutOfRange)
				require.ErrorContains(t, err, "the stored offset 11 is beyond the partition's end, 10")
				require.NoError(t, c.Close())
				require.LessOrEqual(t, fl.groupOffset(0), int64(11))

				require.ErrorIs(t, d.load(fl), consumer.ErrOutOfRange, "a job does not take it for the end")
			})
		})
	}
}

func TestAStoredOffsetOfADeletedTopicHaltsItsPartition(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 10)
				d := newRowTable()
				c := fl.member(consumer.GroupProtocol(protocol), consumer.StoredOffset(d.position))
				go func() {
					time.Sleep(10 * time.Second)
					fl.recreate(time.Second, 50)
				}()
				require.ErrorIs(t, c.RunBatches(within(t, time.Hour), d.write), consumer.ErrTopicReplaced)
				time.Sleep(10 * time.Second)
				require.NoError(t, c.Close())

				require.ErrorIs(t, d.load(fl), consumer.ErrTopicReplaced, "after a restart")
				require.Equal(t, 10, d.count())
				clear(d.positions)
				require.NoError(t, d.load(fl))
				require.Equal(t, 60, d.count())
			})
		})
	}
}

func TestStoredOffsetNeedsRunBatches(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		d, ctx := newRowTable(), within(t, time.Minute)
		c := fl.member(consumer.StoredOffset(d.position))
		_, deliveries := c.PollDeliveries(ctx, 1)
		_, poll := c.Poll(ctx, 1)
		for _, err := range []error{
			poll, c.Serve(ctx, func(context.Context, *consumer.Claim) error { return nil }),
			c.Run(ctx, func(context.Context, consumer.Record) error { return nil }, consumer.Concurrency(1)),
			deliveries,
		} {
			assert.ErrorContains(t, err, "StoredOffset needs RunBatches")
		}
		for _, opt := range []consumer.RunOption{consumer.SetAside(1 << 20), consumer.RetryTopic("retry", time.Minute)} {
			assert.ErrorContains(t, c.RunBatches(ctx, d.write, opt), "StoredOffset implies PerPartition, which keeps each partition in order")
		}

		for want, opt := range map[string]consumer.Option{
			"needs Group": consumer.ShareGroup("q"), "ReplacedAdopt": consumer.OnTopicReplaced(consumer.ReplacedAdopt),
			"From(latest)": consumer.From(consumer.Latest), "From(by_duration": consumer.From(consumer.ByDuration(time.Hour)),
		} {
			_, err := consumer.New(fl.cl, consumer.Topics("orders"), consumer.StoredOffset(d.position), opt)
			assert.ErrorContains(t, err, want)
		}
	})
}

func TestStoredOffsetImpliesPerPartition(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		fl.distinctBacklog(3000)
		d, calls := newRowTable(), 0
		c := fl.member(consumer.UntilEnd(), consumer.StoredOffset(d.position))
		require.NoError(t, c.RunBatches(within(t, time.Hour), func(ctx context.Context, batch []consumer.Record) error {
			assert.Equal(t, batch[0].Partition, batch[len(batch)-1].Partition)
			if calls++; calls%2 == 1 && len(batch) > 7 {
				_ = d.write(ctx, batch[:7])
				return consumer.BatchErrors{7: errWrite}
			}
			return d.write(ctx, batch)
		}))
		require.Equal(t, 3000, d.count())
	})
}

// An unclean election loses the offsets 50 to 99, and 100 new records follow.
func TestAStoredOffsetSkipsNothingAfterATruncation(t *testing.T) {
	for _, known := range []string{"to the table", "to the group", "to a group that is ahead", "to the table of a running sink"} {
		t.Run("the epoch is known "+known, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				ctx, d := t.Context(), newRowTable()
				require.NoError(t, fl.k.CreateTopic(ctx, fakebroker.TopicSpec{Name: "lossy", Partitions: 1, Replicas: 2,
					Configs: map[string]string{"unclean.leader.election.enable": "true", "min.insync.replicas": "1"}}))
				load := func(opts ...consumer.Option) error {
					c, err := consumer.New(fl.cl, append(opts, consumer.Group("g"), consumer.Topics("lossy"), consumer.StoredOffset(d.position))...)
					require.NoError(t, err)
					defer c.Close()
					return c.RunBatches(within(t, time.Hour), d.write)
				}
				write(t, fl.cl, "lossy", 0, 50)
				time.Sleep(time.Second)
				leader := fl.k.Leader("lossy", 0)
				follower := fl.k.InSync("lossy", 0)[0] + fl.k.InSync("lossy", 0)[1] - leader
				require.NoError(t, fl.k.Kill(ctx, follower))
				write(t, fl.cl, "lossy", 50, 50)

				running := make(chan error, 1)
				switch known {
				case "to the table": // as after a kill before the commit
					require.NoError(t, load(consumer.UntilEnd()))
					_, err := admin.New(fl.cl).DeleteGroups(ctx, "g")
					require.NoError(t, err)
				case "to the group":
					require.NoError(t, load(consumer.UntilEnd()))
					d.positions[0] = consumer.Stored{Next: 100, TopicID: d.positions[0].TopicID}
				case "to a group that is ahead": // as after a transaction marker or a dead letter
					require.NoError(t, load(consumer.UntilEnd()))
					d.positions[0] = consumer.Stored{Next: 99, TopicID: d.positions[0].TopicID}
				default:
					go func() { running <- load() }()
					time.Sleep(time.Minute)
				}
				require.NoError(t, fl.k.Kill(ctx, leader))
				require.NoError(t, fl.k.Restart(ctx, follower))
				write(t, fl.cl, "lossy", 100, 100)
				if known == "to the table of a running sink" {
					require.ErrorIs(t, <-running, consumer.ErrTruncated)
				}

				var truncated *consumer.TruncatedError
				for range 2 {
					require.ErrorAs(t, load(consumer.UntilEnd()), &truncated)
					require.ErrorContains(t, truncated, "store the offset 50 with the leader epoch 0")
				}
				require.Equal(t, 100, d.count())
				d.positions[0] = consumer.Stored{Next: truncated.To.Offset, TopicID: d.positions[0].TopicID, LeaderEpoch: &truncated.To.Epoch}
				require.NoError(t, load(consumer.UntilEnd()))
				require.Equal(t, 200, d.count())
			}, fakebroker.Brokers(3))
		})
	}
}

// The group's epoch is then that of a later leader than the one of the stored offset.
func TestAStoredOffsetWithoutAnEpochOutlastsACleanElection(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		d := newRowTable()
		write(t, fl.cl, "orders", 0, 50)
		require.NoError(t, fl.k.MoveLeader(t.Context(), "orders", 0, fl.k.Leader("orders", 0)%3+1))
		write(t, fl.cl, "orders", 50, 50)
		require.NoError(t, d.load(fl))

		d.positions[0], d.rows = consumer.Stored{Next: 20, TopicID: fl.topicID()}, nil
		require.NoError(t, d.load(fl))
		require.Equal(t, 80, d.count())
	}, fakebroker.Brokers(3))
}

func TestRowsThatTheDatabaseHasLostAreWrittenAgain(t *testing.T) {
	for name, of := range map[string]struct {
		kept    int  // rows, of 200
		restart bool // before the failover
	}{"the last batch": {kept: 100}, "all rows": {}, "before the first batch of a process": {kept: 100, restart: true}} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 200)
				d := newRowTable()
				if of.restart {
					require.NoError(t, d.load(fl))
				}
				c, _, log := fl.watched(consumer.StoredOffset(d.position))
				batching(t, c, d.write, consumer.BatchRecords(100))
				time.Sleep(time.Minute)
				require.Equal(t, 200, d.count())

				d.mu.Lock()
				d.rows = d.rows[:of.kept]
				d.positions[0] = consumer.Stored{Next: int64(of.kept), TopicID: d.positions[0].TopicID}
				if of.kept == 0 {
					clear(d.positions)
				}
				d.mu.Unlock()
				write(t, fl.cl, "orders", 200, 100)
				time.Sleep(time.Minute)

				require.Equal(t, 300, d.count())
				require.Equal(t, upTo(300), d.rows)
				require.Len(t, log.Lines("the stored offset has moved back"), 1)
			})
		})
	}
}

func TestTheSameRowsAreWrittenAgainAfterEachLossEvenWithoutNewRecords(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 200)
		d := newRowTable()
		batching(t, fl.member(consumer.StoredOffset(d.position)), d.write)
		for range 3 {
			time.Sleep(70 * time.Second)
			require.Equal(t, 200, d.count())
			d.mu.Lock()
			d.rows = nil
			clear(d.positions)
			d.mu.Unlock()
		}
	})
}

func TestAHandlerThatStoresNoPositionWithoutRowsGetsToTheEnd(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1000)
		d, calls := newRowTable(), 0
		c := fl.member(consumer.UntilEnd(), consumer.StoredOffset(d.position))
		require.NoError(t, c.RunBatches(within(t, time.Hour), func(ctx context.Context, batch []consumer.Record) error {
			calls++
			if batch[0].Offset%500 >= 100 {
				return nil
			}
			return d.write(ctx, batch)
		}, consumer.BatchRecords(100)))
		require.Equal(t, 200, d.count())
		require.LessOrEqual(t, calls, 12)
	})
}

func TestAPipeRefusesStoredOffsets(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		s, err := txn.New(t.Context(), fl.cl, "pipe")
		require.NoError(t, err)
		defer s.Close()
		c := fl.member(consumer.StoredOffset(newRowTable().position))
		err = s.Pipe(within(t, time.Minute), c, func(context.Context, *txn.Tx, consumer.Record) error { return nil })
		require.ErrorContains(t, err, "StoredOffset cannot be combined with transactions")
	})
}
