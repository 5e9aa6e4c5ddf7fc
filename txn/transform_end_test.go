package txn_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// holding returns a pod that has committed one record, and holds the output of nine more for ten seconds.
func (p *plant) holding(opts ...any) *pod {
	w := p.pod("a", append(opts, txn.TransformCommitEvery(10*time.Second))...).transform(copyRecord)
	p.write(1)
	p.await(1)
	p.write(9)
	time.Sleep(time.Second)
	require.EqualValues(p.t, 10, w.calls.Load())
	return w
}

func TestEachEndOfTransformCommitsOutputAndOffsetsOrNeither(t *testing.T) {
	for name, c := range map[string]struct {
		end func(*plant, *pod)
		err error
		lag int64
	}{
		"ctx":              {func(_ *plant, w *pod) { w.cancel() }, context.Canceled, 0},
		"consumer's Close": {func(_ *plant, w *pod) { _ = w.c.Close() }, consumer.ErrClosed, 0},
		"client's Close":   {func(_ *plant, w *pod) { _ = w.cl.Close() }, consumer.ErrClosed, 0},
		"session's Close":  {func(_ *plant, w *pod) { _ = w.s.Close() }, txn.ErrClosed, 9},
		"fence":            {func(p *plant, _ *pod) { open(p.t, p.cl, "a") }, txn.ErrFenced, 9},
		"no right": {func(p *plant, _ *pod) {
			p.k.Inject(fault.Produce().Client("a").Error(errcode.TopicAuthorizationFailed))
		}, errcode.TopicAuthorizationFailed, 9},
	} {
		t.Run(name, func(t *testing.T) {
			inTransformPlant(t, 1, func(t *testing.T, p *plant) {
				w := p.holding()
				c.end(p, w)
				require.ErrorIs(t, w.wait(), c.err)
				t.Log(w.err)
				_ = w.c.Commit(t.Context())
				time.Sleep(10 * time.Second) // for automatic commits
				require.NoError(t, w.c.Close())
				require.Equal(t, c.lag, p.lag())
				require.Equal(t, numbers(0, 10-int(c.lag)), p.outcome())

				p.pod("b").transform(copyRecord)
				p.once()
			})
		})
	}
}

func TestTransformLeavesItsGroupAlthoughItsLastCommitIsStuck(t *testing.T) {
	for name, stop := range map[string]func(*pod) error{
		"GracePeriod": (*pod).stop,
		"Close":       func(w *pod) error { return w.c.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			inTransformPlant(t, 1, func(t *testing.T, p *plant) {
				p.k.Inject(fault.Produce().Client("a").Error(errcode.NotEnoughReplicas))
				p.write(10)
				old := p.pod("a", client.CloseTimeout(4*time.Second))
				old.transform(copyRecord, consumer.GracePeriod(20*time.Second))
				time.Sleep(10 * time.Second)
				err := stop(old)

				next := p.pod("b").transform(copyRecord)
				time.Sleep(10 * time.Second)
				require.EqualValues(t, 10, next.calls.Load(), "the partition waits for the session timeout")
				require.ErrorContains(t, err, "the finished records of in")
				require.ErrorContains(t, err, "NOT_ENOUGH_REPLICAS")
				p.once()
			})
		})
	}
}

func TestTheNextReaderLearnsTheOutcomeOfTransformFirst(t *testing.T) {
	for name, rule := range map[string]fault.Rule{
		"committed":     fault.On(wire.KeyEndTxn).LoseResponse(),
		"commits later": fault.On(wire.KeyEndTxn).Error(errcode.ConcurrentTransactions),
		"aborted":       fault.On(wire.KeyTxnOffsetCommit).Error(errcode.CoordinatorLoadInProgress),
	} {
		for _, next := range []string{"Transform", "Pipe"} {
			t.Run(name+"/"+next, func(t *testing.T) {
				inTransformPlant(t, 1, func(t *testing.T, p *plant) {
					w := p.holding()
					trouble := p.k.Inject(rule)
					require.ErrorContains(t, w.stop(), "the finished records of in")
					if next == "Pipe" {
						w.start(func(ctx context.Context) error { return w.s.Pipe(ctx, w.c, passOn) })
					} else {
						w.transform(copyRecord)
					}
					p.write(1)
					time.Sleep(10 * time.Second)
					if name == "committed" {
						require.EqualValues(t, 10, w.calls.Load())
					}
					trouble.Remove()
					p.once()
				})
			})
		}
	}
}

func TestTransformDropsTheOutputOfALostPartition(t *testing.T) {
	sampledWays(t, func(t *testing.T, level int16, protocol string) {
		inPlant(t, level, 1, func(t *testing.T, p *plant) {
			w := p.holding(consumer.GroupProtocol(protocol))
			require.NoError(t, p.k.ExpireSession(t.Context(), "g", w.c.Generation().MemberID))
			p.once()
			require.EqualValues(t, 19, w.calls.Load())
		})
	})
}

// No generation fences these offsets, so only the second check of the ownership keeps them from being committed.
func TestTransformAbortsIfAPartitionRestartsWhileItsOffsetsAreInFlight(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		w := p.holding(assigned{}, consumer.MaxPollInterval(time.Minute)) // the final commit has 6 s
		p.k.Inject(fault.On(wire.KeyTxnOffsetCommit).Times(1).Delay(15 * time.Second))
		require.NoError(t, w.c.Remove(firstInput))
		require.NoError(t, w.c.Add(consumer.Assignment{TopicPartition: firstInput}))
		time.Sleep(time.Minute)
		require.EqualValues(t, 19, w.calls.Load())
		p.once()
	})
}

func TestWithAssignTheTransactionalIDFencesTransform(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		old := p.holding(assigned{})
		w := p.pod("unused", assigned{}) // its consumer finds offset 1
		p.await(10)
		p.write(5)
		time.Sleep(time.Second)

		w.s = open(t, w.cl, "a")
		require.ErrorIs(t, old.wait(), txn.ErrFenced)
		w.transform(copyRecord)
		p.once()
		require.NoError(t, old.c.Close())
		require.Zero(t, p.lag())
	})
}

func TestTransformKeepsAChosenStartUntilItsFirstCommit(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		p.write(10)
		w := p.pod("a", assigned{})
		require.NoError(t, w.c.Seek(firstInput, consumer.AtOffset(6)))
		refusal := p.k.Inject(fault.Produce().Error(errcode.TopicAuthorizationFailed))
		require.ErrorContains(t, w.transform(copyRecord).wait(), "out")
		refusal.Remove()
		w.transform(copyRecord)
		p.idle()
		require.Equal(t, numbers(6, 10), p.outcome())
	})
}

func TestTransformRestoresAnOffsetThatALateCommitHasUndone(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		p.k.Inject(fault.On(wire.KeyOffsetCommit).Times(1).Late(15 * time.Second))
		w := p.pod("a", consumer.From(consumer.Latest), client.RequestTimeout(3*time.Second)).transform(copyRecord)
		time.Sleep(10 * time.Second)
		p.write(5)
		time.Sleep(10 * time.Second)
		require.EqualValues(t, 5, p.lag())
		require.NoError(t, w.c.Close())
		require.Zero(t, p.lag())
	})
}

func TestTransformWaitsForAMissingTopicOutsideATransaction(t *testing.T) {
	inPlant(t, 1, 1, func(t *testing.T, p *plant) {
		p.write(50)
		w := p.pod("a", producer.BufferMemory(1<<20)).transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
			return append(copyOf(r), producer.Record{Topic: "late", Value: make([]byte, 50_000)}), nil
		})
		time.Sleep(30 * time.Second)
		require.Contains(t, w.log.String(), "topic late")
		time.Sleep(7 * time.Minute)
		require.Less(t, w.calls.Load(), int64(50))
		require.NoError(t, w.cl.Live())
		require.NoError(t, w.cl.Ready(t.Context()))
		require.Empty(t, w.log.Lines("cause=processing"))

		require.NoError(t, p.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "late", Partitions: 1}))
		p.once()
		require.EqualValues(t, 50, w.calls.Load())
	}, fakebroker.Config("auto.create.topics.enable", "false"))
}

func TestTransformLosesNoOutputAfterAPanicOfAnInterceptor(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		seen := 0
		w := p.pod("a", txn.TransformCommitEvery(time.Minute), consumer.Intercept(func(*consumer.Record) {
			seen++
			if seen == 11 {
				panic(errCall)
			}
		}))
		w.start(func(ctx context.Context) error {
			assert.Panics(t, func() { _ = w.s.Transform(ctx, w.c, copyRecord) })
			return w.s.Transform(ctx, w.c, copyRecord)
		})
		for _, n := range []int{1, 9, 1} {
			p.write(n)
			time.Sleep(time.Second)
		}
		p.once()
	})
}

// The old owner has finished no record, and has no transaction open that would notice its fence.
func TestAReplacedOwnerOfAssignedPartitionsDoesNotCommitItsStart(t *testing.T) {
	down := consumer.RetryAfter(consumer.Unavailable(errCall), time.Minute)
	for name, run := range map[string]func(context.Context, *pod) error{
		"Pipe": func(ctx context.Context, w *pod) error {
			return w.s.Pipe(ctx, w.c, func(context.Context, *txn.Tx, consumer.Record) error { return down })
		},
		"Transform": func(ctx context.Context, w *pod) error {
			return w.s.Transform(ctx, w.c, func(context.Context, consumer.Record) ([]producer.Record, error) { return nil, down })
		},
	} {
		t.Run(name, func(t *testing.T) {
			inTransformPlant(t, 1, func(t *testing.T, p *plant) {
				p.write(3)
				old := p.pod("a", assigned{})
				old.start(func(ctx context.Context) error { return run(ctx, old) })
				time.Sleep(20 * time.Second)
				next := p.pod("a", assigned{}).transform(copyRecord)
				p.once()
				_ = next.stop()

				_ = old.stop()
				_ = old.c.Close()
				require.Zero(t, p.lag())
			})
		})
	}
}
