package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// writeKeys writes n records to partition 0 of "orders", with the keys that key returns.
func (fl *fleet) writeKeys(n int, key func(i int) string) {
	p, err := producer.New(fl.cl)
	require.NoError(fl.t, err)
	for i := range n {
		submit(fl.t, p, producer.Record{Topic: "orders", Key: []byte(key(i)), Value: fmt.Append(nil, i)}.To(0))
	}
	require.NoError(fl.t, p.Close())
}

func everySecondIsHot(i int) string {
	if i%2 == 0 {
		return "hot"
	}
	return fmt.Sprint(i)
}

func TestOneKeyDoesNotHoldUpTheEndOfAClaim(t *testing.T) {
	handlers := map[string]consumer.Handler{
		"hot": func(context.Context, consumer.Record) error {
			time.Sleep(200 * time.Millisecond)
			return nil
		},
		"failing": func(_ context.Context, r consumer.Record) error {
			if string(r.Key) == "hot" {
				return errWrite
			}
			return nil
		},
	}
	for name, handle := range handlers {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeKeys(1000, everySecondIsHot)
				c, log := fl.logged()
				running(t, c, handle, consumer.DeadLetter("dead"))
				time.Sleep(10 * time.Second)

				began := time.Now()
				require.NoError(t, c.Close())
				require.Less(t, time.Since(began), 7*time.Second)
				listed := name == "failing" // so the next owner skips the finished records
				require.Equal(t, listed, fl.metadata() != "")
				require.Equal(t, listed, len(log.Lines("will be processed again", "orders-0 offset")) == 0)
			}, fakebroker.Topic("dead", 1))
		})
	}
}

func TestADrainTimeoutThatIsSetIsHonoured(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(200, everySecondIsHot)
		var l tally
		c := fl.member(consumer.DrainTimeout(25 * time.Second))
		running(t, c, func(_ context.Context, r consumer.Record) error {
			time.Sleep(200 * time.Millisecond)
			l.add(r)
			return nil
		})
		time.Sleep(5 * time.Second)
		require.NoError(t, c.Close())
		require.EqualValues(t, l.len(), fl.committed(0)[0])
		require.Equal(t, 200, l.len())
	})
}

func TestSlowCallsRepeatNothingInADeploy(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(300, func(i int) string { return fmt.Sprint(i / 3) }) // so each record may wait for two others
		var l tally
		slow := func(_ context.Context, r consumer.Record) error {
			time.Sleep(8 * time.Second)
			l.add(r)
			return nil
		}
		old := fl.member(quiet)
		running(t, old, slow)
		time.Sleep(4 * time.Second)
		require.NoError(t, old.Close())

		running(t, fl.member(quiet), slow)
		require.NoError(t, fl.k.AwaitCommitted(within(t, 10*time.Minute), "g", "orders"))
		l.once(t, 300)
	})
}

func TestAKeyWaitsForItsCallFromBeforeItsPartitionWasLost(t *testing.T) {
	for _, way := range []string{"Run", "RunBatches", "Serve"} {
		t.Run(way, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeKeys(3, func(int) string { return "key" })
				var inCall, calls atomic.Int32
				handle := func(context.Context, consumer.Record) error {
					assert.EqualValues(t, 1, inCall.Add(1))
					defer inCall.Add(-1)
					if calls.Add(1) == 1 {
						time.Sleep(time.Minute) // it cannot be cancelled
					}
					return nil
				}

				c := fl.member(quiet)
				switch way {
				case "Run":
					running(t, c, handle)
				case "RunBatches":
					batching(t, c, func(ctx context.Context, b []consumer.Record) error { return handle(ctx, b[0]) },
						consumer.Concurrency(2))
				default:
					go c.Serve(t.Context(), func(ctx context.Context, claim *consumer.Claim) error { // ends with the test
						return loop(ctx, claim.Records(ctx), handle)
					})
				}
				time.Sleep(10 * time.Second)
				require.NoError(t, fl.k.FenceMember(t.Context(), "g", c.Generation().MemberID))
				time.Sleep(45 * time.Second)
				require.EqualValues(t, 1, calls.Load())
				require.Positive(t, c.Health().Stuck)
				require.NoError(t, fl.k.AwaitCommitted(within(t, 20*time.Second), "g", "orders"))
			})
		})
	}
}

func TestPauseAllHoldsEachWayToReadAndPartitionsThatComeLater(t *testing.T) {
	ways := map[string]func(context.Context, *consumer.Consumer, consumer.Handler) error{
		"Run":        func(ctx context.Context, c *consumer.Consumer, h consumer.Handler) error { return c.Run(ctx, h) },
		"RunBatches": runInBatches,
		"Records": func(ctx context.Context, c *consumer.Consumer, h consumer.Handler) error {
			return loop(ctx, c.Records(ctx), h)
		},
		"Serve": func(ctx context.Context, c *consumer.Consumer, h consumer.Handler) error {
			return c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error { return loop(ctx, claim.Records(ctx), h) })
		},
		"Deliveries": func(ctx context.Context, c *consumer.Consumer, h consumer.Handler) error {
			for d, err := range c.Deliveries(ctx) {
				if err != nil {
					return err
				}
				_ = h(ctx, d.Record)
				d.Accept()
			}
			return nil
		},
	}
	for name, read := range ways {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 4, func(t *testing.T, fl *fleet) {
				var l tally
				handle := func(_ context.Context, r consumer.Record) error {
					time.Sleep(10 * time.Millisecond)
					l.add(r)
					return nil
				}
				first, log := fl.logged(quiet)
				second := fl.member(quiet)
				for _, c := range []*consumer.Consumer{first, second} {
					go read(t.Context(), c, handle) // ends with the test
				}
				time.Sleep(20 * time.Second)
				write(t, fl.cl, "orders", 0, 400)
				first.PauseAll()
				second.PauseAll()
				time.Sleep(10 * time.Second)

				before := l.len()
				require.NoError(t, second.Close())
				time.Sleep(6 * time.Minute)
				require.Equal(t, before, l.len())
				require.Len(t, first.Partitions(), 4)
				require.Zero(t, first.Health().Stuck)
				require.Empty(t, log.Lines("WARN"))

				first.ResumeAll()
				require.NoError(t, fl.k.AwaitCommitted(within(t, 15*time.Second), "g", "orders"))
				require.Equal(t, 400, l.len())
			})
		})
	}
}

func TestAPartitionWithoutALeaderKeepsNoOtherFromStarting(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		fl.k.Inject(fault.ListOffsets().Topic("orders").Partition(1).Error(errcode.LeaderNotAvailable))
		c := fl.member(quiet, consumer.From(consumer.Latest))
		idle(t, c)
		time.Sleep(5 * time.Second)
		require.Len(t, c.Partitions(), 2)
		require.True(t, c.Health().OK)
	})
}

func TestAddedPartitionsAreReadWithinHalfAMinute(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		member := fl.member(quiet)
		idle(t, member)
		table, err := consumer.NewTable(t.Context(), fl.member().Client(), "orders", consumer.String, consumer.String)
		require.NoError(t, err)
		defer table.Close()
		time.Sleep(36 * time.Second)

		_, err = admin.New(fl.cl).EnsureTopics(t.Context(), []admin.NewTopic{{Name: "orders", Partitions: 4}})
		require.NoError(t, err)
		write(t, fl.cl, "orders", 0, 97)
		time.Sleep(25 * time.Second)
		require.Len(t, member.Partitions(), 4)
		require.Equal(t, 97, table.Len())
	})
}

func TestEvenlyUsedKeysRepeatNothingInADeploy(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		random := rand.New(rand.NewPCG(2, 0))
		fl.writeKeys(3000, func(int) string { return fmt.Sprint(random.IntN(10)) })
		var l tally
		c := fl.member(quiet)
		running(t, c, func(_ context.Context, r consumer.Record) error {
			time.Sleep(300 * time.Millisecond)
			l.add(r)
			return nil
		})
		time.Sleep(30 * time.Second)

		began := time.Now()
		require.NoError(t, c.Close())
		require.Greater(t, time.Since(began), 6*time.Second, "the keys have not drifted apart")
		require.EqualValues(t, l.len(), fl.committed(0)[0])
	})
}

// The slow keys have too few of the records to count as hot. A next owner skips the finished records, so the backlog fits
// into its buffer, and the keys look evenly used there.
func TestABacklogThatIsLeftBehindDoesNotHoldUpTheEndOfAClaim(t *testing.T) {
	for name, of := range map[string]struct {
		slowEvery, slowKeys int
		arrivals            []int // before each owner starts
	}{
		"just behind the buffer": {50, 1, []int{1400, 0}},
		"far behind":             {50, 1, []int{8000, 0}},
		"inherited":              {25, 8, []int{8000, 100, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				calls := make([]atomic.Int32, of.arrivals[0]+of.arrivals[1])
				handle := func(_ context.Context, r consumer.Record) error {
					if strings.HasPrefix(string(r.Key), "slow") {
						time.Sleep(time.Second)
					}
					calls[r.Offset].Add(1)
					return nil
				}

				for _, n := range of.arrivals {
					fl.writeKeys(n, func(i int) string {
						if i%of.slowEvery == 0 {
							return fmt.Sprint("slow", i/of.slowEvery%of.slowKeys)
						}
						return fmt.Sprint(i)
					})
					c, log := fl.logged(quiet)
					running(t, c, handle)
					time.Sleep(2 * time.Second)
					began := time.Now()
					require.NoError(t, c.Close())
					require.Less(t, time.Since(began), 2*time.Second)
					require.Empty(t, log.Lines("processed again"))
				}
				running(t, fl.member(), handle)
				time.Sleep(3 * time.Minute)
				for i := range calls {
					require.EqualValues(t, 1, calls[i].Load(), "offset %d", i)
				}
			})
		})
	}
}
