package consumer_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// logged makes a member of group "g", and returns its warnings too.
func (fl *fleet) logged(opts ...consumer.Option) (*consumer.Consumer, *wiretest.Log) {
	cl, log := logging(fl.t, fl.k, slog.LevelWarn)
	first := []consumer.Option{consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest)}
	c, err := consumer.New(cl, append(first, opts...)...)
	require.NoError(fl.t, err)
	fl.t.Cleanup(func() {
		end(fl.t, c)
		require.NoError(fl.t, cl.Close())
	})
	return c, log
}

func TestAManualCommitThatTheAutomaticOneHasOvertakenWarns(t *testing.T) {
	for way, read := range waysToRead {
		for name, tc := range map[string]struct {
			gather, warnings int
			option           consumer.Option
		}{
			"later":        {gather: 3, warnings: 1},
			"at once":      {gather: 1},
			"ManualCommit": {gather: 3, option: consumer.ManualCommit()},
		} {
			t.Run(way+"/"+name, func(t *testing.T) {
				withFleet(t, 1, func(t *testing.T, fl *fleet) {
					for range 9 {
						fl.put(row("a", "1"))
					}
					c, log := fl.logged(tc.option)
					var gathered []consumer.Record
					err := read(within(t, time.Minute), c, func(ctx context.Context, r consumer.Record) error {
						gathered = append(gathered, r)
						if len(gathered) < tc.gather {
							return nil
						}
						defer func() { gathered = nil }()
						return c.CommitRecords(ctx, gathered...)
					})
					require.ErrorIs(t, err, context.DeadlineExceeded)
					require.Len(t, log.Lines("ManualCommit"), tc.warnings, log.String())
				})
			})
		}
	}
}

func TestALoopThatCommitsItsOwnBatchesLosesNothing(t *testing.T) {
	for _, way := range []string{"Records", "Poll", "Serve"} {
		for _, stop := range []string{"Close", "Abandon"} {
			t.Run(way+"/"+stop, func(t *testing.T) {
				withFleet(t, 1, func(t *testing.T, fl *fleet) {
					fl.writeTo("orders", 0, 150)
					c, _ := fl.logged()
					var gathered []consumer.Record
					err := waysToRead[way](within(t, time.Minute), c, func(ctx context.Context, r consumer.Record) error {
						gathered = append(gathered, r)
						if len(gathered) < 100 {
							return nil
						}
						defer func() { gathered = nil }()
						return c.CommitRecords(ctx, gathered...)
					})
					require.ErrorIs(t, err, context.DeadlineExceeded)
					require.Len(t, gathered, 50)
					if stop == "Close" {
						require.NoError(t, c.Close())
					} else {
						c.Abandon()
					}
					require.Equal(t, map[int32]int64{0: 100}, fl.committed(0))
				})
			})
		}
	}
}

func TestACommitOfTheCurrentRecordLeavesAutomaticCommitsOn(t *testing.T) {
	for way, read := range waysToRead {
		t.Run(way, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 10)
				c := fl.member()
				err := read(within(t, time.Minute), c, func(ctx context.Context, r consumer.Record) error {
					if r.Offset == 3 {
						return c.CommitRecords(ctx, r)
					}
					return nil
				})
				require.ErrorIs(t, err, context.DeadlineExceeded)
				require.Equal(t, map[int32]int64{0: 10}, fl.committed(0))
			})
		})
	}
}

func TestAJobThatCommitsItsLastRecordAfterTheLoopRepeatsNothing(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		for p := range int32(3) {
			fl.writeTo("orders", p, 10)
		}
		c, log := fl.logged(consumer.UntilEnd())
		var last consumer.Record
		for r, err := range c.Records(t.Context()) {
			require.NoError(t, err)
			last = r
		}
		require.NoError(t, c.CommitRecords(t.Context(), last))
		require.NoError(t, c.Close())
		require.Equal(t, map[int32]int64{0: 10, 1: 10, 2: 10}, fl.committed(0, 1, 2))
		require.Empty(t, log.Lines("automatic commits"))
	})
}

func TestOwnCommitsOfOneTopicLeaveTheOthersToAutomaticOnes(t *testing.T) {
	for _, way := range []string{"Records", "Serve"} {
		for _, end := range []time.Duration{time.Second, time.Minute} { // before and after the first automatic commit
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 15)
				fl.writeTo("refunds", 0, 15)
				c, _ := fl.logged(consumer.Topics("refunds"))
				var gathered []consumer.Record
				_ = waysToRead[way](within(t, end), c, func(ctx context.Context, r consumer.Record) error {
					if r.Topic == "refunds" {
						return nil
					}
					if gathered = append(gathered, r); len(gathered) == 10 {
						return c.CommitRecords(ctx, gathered...)
					}
					return nil
				})
				if end == time.Second {
					require.NoError(t, c.Close())
				} else {
					c.Abandon()
				}
				require.Equal(t, []int64{10, 15}, fl.offsetsOf("g"), way)
			}, fakebroker.Topic("refunds", 1))
		}
	}
}

func TestRunCommitsAutomaticallyAfterALoopHasCommittedByHand(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 10)
		c, _ := fl.logged()
		first, _ := take(t, c, 2), take(t, c, 1)
		require.NoError(t, c.CommitRecords(t.Context(), first...))
		running(t, c, nop)
		time.Sleep(10 * time.Second)
		require.Equal(t, map[int32]int64{0: 10}, fl.committed(0))
	})
}

func TestCommittedRecordsDoNotHoldUpARebalance(t *testing.T) {
	for name, tc := range map[string]struct {
		commit func(context.Context, *consumer.Consumer, []consumer.Record) error
		waits  bool
	}{
		"CommitRecords": {commit: func(ctx context.Context, c *consumer.Consumer, list []consumer.Record) error {
			return c.CommitRecords(ctx, list...)
		}},
		"CommitOffsets": {commit: func(ctx context.Context, c *consumer.Consumer, list []consumer.Record) error {
			after := consumer.OffsetAt(list[len(list)-1].Offset + 1)
			return c.CommitOffsets(ctx, map[consumer.TopicPartition]consumer.Offset{tp("orders", 0): after})
		}},
		"all but the last": {waits: true, commit: func(ctx context.Context, c *consumer.Consumer, list []consumer.Record) error {
			return c.CommitRecords(ctx, list[:len(list)-1]...)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 10)
				a := fl.member(consumer.ManualCommit())
				list, err := a.Poll(within(t, time.Minute), 5)
				require.NoError(t, err)
				require.NoError(t, tc.commit(t.Context(), a, list))
				b := fl.member()
				idle(t, b)
				time.Sleep(30 * time.Second)
				require.Equal(t, tc.waits, len(b.Membership().Claims) == 0)
			})
		})
	}
}
