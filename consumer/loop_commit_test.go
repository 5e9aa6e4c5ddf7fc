package consumer_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A collectingLoop reads until ctx ends, and commits after each hundredth record of a partition.
type collectingLoop func(ctx context.Context, c *consumer.Consumer)

func endsHundred(r consumer.Record) bool { return r.Offset%100 == 99 }

func collecting(way string, commit func(context.Context, *consumer.Consumer)) collectingLoop {
	return func(ctx context.Context, c *consumer.Consumer) {
		_ = waysToRead[way](ctx, c, func(ctx context.Context, r consumer.Record) error {
			if endsHundred(r) {
				commit(ctx, c)
			}
			return nil
		})
	}
}

func commitAndContinue(ctx context.Context, c *consumer.Consumer) { _ = c.Commit(ctx) }

var collectingLoops = map[string]collectingLoop{
	"Records":     collecting("Records", commitAndContinue),
	"Poll":        collecting("Poll", commitAndContinue),
	"CommitAsync": collecting("Records", func(_ context.Context, c *consumer.Consumer) { c.CommitAsync(nil) }),
	"Serve": func(ctx context.Context, c *consumer.Consumer) {
		_ = c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
			eachOf(claim.Records(ctx), func(r consumer.Record) {
				if endsHundred(r) {
					_ = claim.Commit(ctx)
				}
			})
			return nil
		})
	},
}

func TestALoopThatCollectsAndCallsCommitLosesNothing(t *testing.T) {
	for name, run := range collectingLoops {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 250)
				c, log := fl.logged()
				run(within(t, time.Minute), c)
				require.NoError(t, c.Close())
				require.Equal(t, map[int32]int64{0: 200}, fl.committed(0))
				require.Len(t, log.Lines("automatic commits are off"), 1)
			})
		})
	}
}

func TestCloseRepeatsTheFailedCommitOfALoopAndNoMore(t *testing.T) {
	for name, run := range collectingLoops {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 150)
				c, _ := fl.logged()
				fl.k.Inject(fault.On(wire.KeyOffsetCommit).Times(1).Error(errcode.GroupAuthorizationFailed))
				run(within(t, 20*time.Second), c)
				require.Empty(t, fl.committed(0))
				require.NoError(t, c.Close())
				require.Equal(t, map[int32]int64{0: 100}, fl.committed(0))
			})
		})
	}
}

func TestALoopsCommitAlsoProtectsATopicWhoseRecordsComeLater(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		c, _ := fl.logged(consumer.Topics("refunds"))
		collectingLoops["Records"](within(t, time.Minute), c)
		fl.writeTo("refunds", 0, 10)
		collectingLoops["Records"](within(t, time.Minute), c)
		require.NoError(t, c.Close())
		require.Equal(t, []int64{100, 0}, fl.offsetsOf("g"))
	}, fakebroker.Topic("refunds", 1))
}

func TestAChosenAutoCommitOutlastsALoopsCommit(t *testing.T) {
	options := map[string]consumer.Option{
		"option":   consumer.AutoCommit(5 * time.Second),
		"switch":   consumer.Properties(map[string]string{"enable.auto.commit": "true"}),
		"interval": consumer.Properties(map[string]string{"auto.commit.interval.ms": "5000"}),
		"field":    func(c *consumer.Config) { c.Group.AutoCommitInterval = time.Second },
	}
	for way, option := range pairs(t, namesOf(collectingLoops), namesOf(options)) {
		t.Run(way+"/"+option, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 150)
				c, log := fl.logged(options[option])
				collectingLoops[way](within(t, time.Minute), c)
				require.Equal(t, map[int32]int64{0: 150}, fl.committed(0))
				require.Empty(t, log.Lines("automatic commits"))
			})
		})
	}
}

func TestACommitThatIsNotALoopsLeavesAutomaticCommitsOn(t *testing.T) {
	readRest := func(t *testing.T, fl *fleet, c *consumer.Consumer, way string) {
		fl.writeTo("orders", 0, 10)
		_ = waysToRead[way](within(t, time.Minute), c, nop)
		require.Equal(t, map[int32]int64{0: 110}, fl.committed(0))
	}
	for name, ways := range map[string][2]string{"in Run": {"Run", "Records"}, "before Run": {"Records", "Run"}} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 100)
				c, _ := fl.logged()
				collecting(ways[0], commitAndContinue)(within(t, time.Minute), c)
				require.NoError(t, c.Commit(t.Context()))
				readRest(t, fl, c, ways[1])
			})
		})
	}

	// Another member takes the partitions for a while, in an eager rebalance.
	rebalance := func(t *testing.T, fl *fleet) {
		time.Sleep(10 * time.Second)
		other := fl.member(consumer.Assignors("range"))
		nothing(t, other, 10*time.Second)
		require.NoError(t, other.Close())
		time.Sleep(10 * time.Second)
		fl.writeTo("orders", 0, 10)
		time.Sleep(10 * time.Second)
		require.Equal(t, map[int32]int64{0: 110}, fl.committed(0))
	}
	for name, run := range map[string]carelessLoop{
		"in OnRevoked": carelessLoops["Records"],
		"at the end of a claim": servingLoop(func(ctx context.Context, claim *consumer.Claim, store func(consumer.Record)) {
			eachOf(claim.Records(ctx), store)
			_ = claim.Commit(ctx)
		}),
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 100)
				var c *consumer.Consumer
				commit := func(ctx context.Context, _ []consumer.TopicPartition) { _ = c.Commit(ctx) }
				c = fl.member(consumer.Assignors("range"), consumer.OnRevoked(commit))
				go run(t.Context(), c, func(consumer.Record) {})
				rebalance(t, fl)
			})
		})
	}
}

// The handler stores its batch, commits, and only then adds its current record. Slow traffic makes it do so at each one.
func TestTheConsumersCommitInServeNeverLetsACommitPassTheCurrentRecord(t *testing.T) {
	for name, commit := range map[string]func(context.Context, *consumer.Consumer){
		"Commit":      commitAndContinue,
		"CommitAsync": func(_ context.Context, c *consumer.Consumer) { c.CommitAsync(nil) },
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 10)
				c, log := fl.logged()
				_ = waysToRead["Serve"](within(t, time.Minute), c, func(ctx context.Context, _ consumer.Record) error {
					commit(ctx, c)
					return nil
				})
				require.NoError(t, c.Close())
				require.Equal(t, map[int32]int64{0: 9}, fl.committed(0))
				require.Len(t, log.Lines("automatic commits are off", "CommitRecords"), 1)
			})
		})
	}
}

// Both handlers collect their records until the stop. The one of partition 1 then fails to store them.
func TestAHandlersCommitAtAStopEndsTheAutomaticCommits(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 10)
		fl.writeTo("orders", 1, 7)
		c := fl.member(quiet)
		_ = c.Serve(within(t, 2*time.Second), func(ctx context.Context, claim *consumer.Claim) error {
			eachOf(claim.Records(ctx), func(consumer.Record) {})
			if claim.TopicPartition().Partition == 1 {
				time.Sleep(time.Second)
				return errWrite
			}
			return c.Commit(context.WithoutCancel(ctx))
		})
		require.NoError(t, c.Close())
		committed := fl.committed(0, 1)
		require.Equal(t, []int64{10, 0}, []int64{committed[0], committed[1]})
	})
}

// The handler of partition 1 has only collected its records when the other one commits.
func TestWhoseRecordsTheConsumersCommitIncludesInServe(t *testing.T) {
	fromAnotherGoroutine := func(ctx context.Context, c *consumer.Consumer) {
		var other sync.WaitGroup
		other.Go(func() { commitAndContinue(ctx, c) })
		other.Wait()
	}
	for name, of := range map[string]struct {
		commit func(context.Context, *consumer.Consumer)
		option consumer.Option
		want   int64
	}{
		"Commit":            {commitAndContinue, quiet, 0},
		"CommitAsync":       {func(_ context.Context, c *consumer.Consumer) { c.CommitAsync(nil) }, quiet, 0},
		"another goroutine": {fromAnotherGoroutine, quiet, 7},
		"ManualCommit":      {commitAndContinue, consumer.ManualCommit(), 7},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 10)
				fl.writeTo("orders", 1, 7)
				c := fl.member(of.option)
				_ = waysToRead["Serve"](within(t, time.Minute), c, func(ctx context.Context, r consumer.Record) error {
					if r.Offset == 9 {
						time.Sleep(time.Second)
						of.commit(ctx, c)
					}
					return nil
				})
				require.NoError(t, c.Close())
				committed := fl.committed(0, 1)
				require.Equal(t, []int64{9, of.want}, []int64{committed[0], committed[1]})
			})
		})
	}
}

func TestTheUpgradeStepsForAHandlerOfServe(t *testing.T) {
	type handler = func(context.Context, *consumer.Consumer, *consumer.Claim)
	for name, step := range map[string]struct {
		option consumer.Option
		handle handler
		want   map[int32]int64
	}{
		"it processes each record": {consumer.AutoCommit(5 * time.Second), func(ctx context.Context, c *consumer.Consumer, claim *consumer.Claim) {
			eachOf(claim.Records(ctx), func(consumer.Record) { commitAndContinue(ctx, c) })
		}, map[int32]int64{0: 10, 1: 7}},
		"it collects": {consumer.ManualCommit(), func(ctx context.Context, c *consumer.Consumer, claim *consumer.Claim) {
			var batch []consumer.Record
			eachOf(claim.Records(ctx), func(r consumer.Record) {
				if len(batch) == 4 {
					_ = c.CommitRecords(ctx, batch...)
					batch = nil
				}
				batch = append(batch, r)
			})
		}, map[int32]int64{0: 8, 1: 4}},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 10)
				fl.writeTo("orders", 1, 7)
				c, log := fl.logged(step.option, consumer.UntilEnd())
				require.NoError(t, c.Serve(t.Context(), func(ctx context.Context, claim *consumer.Claim) error {
					step.handle(ctx, c, claim)
					return nil
				}))
				require.NoError(t, c.Close())
				require.Equal(t, step.want, fl.committed(0, 1))
				require.Empty(t, log.Lines("automatic commits"))
			})
		})
	}
}
