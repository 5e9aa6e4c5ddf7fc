package txn_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestTransformCallsSideBySideAndWritesInOrder(t *testing.T) {
	sampledWays(t, func(t *testing.T, level int16, protocol string) {
		inPlant(t, level, 1, func(t *testing.T, p *plant) {
			p.write(64)
			began := time.Now()
			w := p.pod("a", consumer.GroupProtocol(protocol), consumer.ManualCommit())
			w.transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
				time.Sleep(time.Duration(64-r.Offset) * 100 * time.Millisecond)
				return copyOf(r), nil
			}, consumer.Concurrency(64))
			p.once()
			require.Less(t, time.Since(began), 20*time.Second)
			require.Equal(t, numbers(0, 64), p.outcome())
			require.EqualError(t, w.stop(), context.Canceled.Error())
			require.NoError(t, w.c.Close())
			require.Zero(t, p.k.Requests(wire.KeyOffsetCommit))
			require.Empty(t, w.log.String())
		})
	})
}

// Quick calls run in streaks, which a slow call, a failure and a full share all cut.
func TestTransformKeepsTheOrderOfQuickCalls(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		p.write(12_000)
		p.pod("a", producer.BufferMemory(1<<20)).transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
			switch {
			case r.Offset == 3000:
				time.Sleep(time.Second)
			case r.Offset == 9000 && consumer.Attempt(ctx) == 1:
				return copyOf(r), errCall
			}
			return copyOf(r), nil
		})
		p.idle()
		require.Equal(t, numbers(0, 12_000), p.outcome())
	})
}

func TestTransformCallsNoHandlerAgainAfterAnAbort(t *testing.T) {
	bothKinds(t, func(t *testing.T, level int16) {
		inPlant(t, level, 2, func(t *testing.T, p *plant) {
			p.write(20)
			aborts := p.k.Inject(fault.Produce().Topic("out").Error(errcode.TransactionAbortable).Times(2))
			p.k.Inject(fault.On(wire.KeyEndTxn).After(2).Times(2).LoseResponse())
			w := p.pod("a").transform(copyRecord)
			p.once()
			require.Equal(t, 2, aborts.Hits())
			require.EqualValues(t, 20, w.calls.Load())
		})
	})
}

func TestTransformCommitsAJobOfThreeMinutesAndNamesIt(t *testing.T) {
	inPlant(t, 1, 1, func(t *testing.T, p *plant) {
		w := p.pod("a").transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
			if r.Offset%3 == 1 {
				time.Sleep(3 * time.Minute)
			}
			return copyOf(r), nil
		})
		for _, job := range []int{1, 4} { // the second one is no longer than usual
			w.log.Reset()
			p.write(3)
			time.Sleep(31 * time.Second)
			require.Contains(t, w.log.String(), fmt.Sprintf("in-0 offset %d", job))
			require.Equal(t, numbers(0, job), p.outcome())
			require.NoError(t, w.cl.Live())
			p.once()
			time.Sleep(2 * time.Minute)
		}
		require.EqualValues(t, 6, w.calls.Load())
	})
}

func TestTransformCommitsAtOnceAfterAQuietTime(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		p.pod("a", txn.TransformCommitEvery(10*time.Second)).transform(copyRecord)
		time.Sleep(time.Minute)
		before := p.k.Requests(wire.KeyEndTxn)
		time.Sleep(2 * time.Minute)
		require.InDelta(t, 4, p.k.Requests(wire.KeyEndTxn)-before, 1, "only the repeats of the offset")
		require.Zero(t, p.k.Requests(wire.KeyOffsetCommit))

		began := time.Now()
		p.write(1)
		p.await(1)
		require.Less(t, time.Since(began), time.Second)
		p.write(1)
		p.await(2)
		require.InDelta(t, 10, time.Since(began).Seconds(), 1)
	})
}

func TestTransformCommitsRecordsWithoutOutput(t *testing.T) {
	inTransformPlant(t, 2, func(t *testing.T, p *plant) {
		p.write(10)
		p.pod("a").transform(func(context.Context, consumer.Record) ([]producer.Record, error) { return nil, nil })
		p.idle()
		require.Empty(t, p.outcome())
	})
}

func TestARollingDeployOfTransformRepeatsNoCall(t *testing.T) {
	wiretest.LongTest(t)
	sampledWays(t, func(t *testing.T, level int16, protocol string) {
		inPlant(t, level, 6, func(t *testing.T, p *plant) {
			const perPod = 750 // records that come while one pod is replaced
			records := perPod * wiretest.Effort(t, 1, 2)
			var pods []*pod
			deploy := func() {
				w := p.pod(fmt.Sprint("pod-", len(pods)), consumer.GroupProtocol(protocol))
				pods = append(pods, w.transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
					time.Sleep(time.Duration(numberOf(r)%7) * 20 * time.Millisecond)
					out := r.Forward("out")
					out.Timestamp = r.Timestamp // the reader measures from it
					return []producer.Record{out}, nil
				}, consumer.GracePeriod(20*time.Second)))
			}
			deploy()
			deploy()
			time.Sleep(15 * time.Second)

			var longest time.Duration
			reader := p.pod("reader", consumer.Group("reader"), consumer.Option(func(c *consumer.Config) { c.Topics = []string{"out"} }))
			reader.start(func(ctx context.Context) error {
				return reader.c.Run(ctx, func(_ context.Context, r consumer.Record) error {
					longest = max(longest, time.Since(r.Timestamp))
					return nil
				}, consumer.Concurrency(1))
			})
			input, err := producer.New(p.cl)
			require.NoError(t, err)
			for ; p.wrote < records; p.wrote++ {
				r := producer.Record{Topic: "in", Key: fmt.Append(nil, p.wrote%100), Value: fmt.Append(nil, p.wrote)}
				require.NoError(t, input.Submit(t.Context(), r, nil))
				time.Sleep(30 * time.Millisecond)
				switch p.wrote % perPod {
				case 100:
					deploy()
				case 450:
					pods[len(pods)-3].cancel()
				}
			}

			p.once()
			calls := int64(0)
			for _, w := range pods {
				require.NoError(t, w.stop())
				require.Empty(t, w.log.String())
				calls += w.calls.Load()
			}
			require.EqualValues(t, records, calls)
			require.ErrorIs(t, reader.stop(), context.Canceled)
			t.Log("the longest delay:", longest)
			require.Less(t, longest, 2*time.Second)
		})
	})
}

func TestTransformUntilEnd(t *testing.T) {
	inTransformPlant(t, 2, func(t *testing.T, p *plant) {
		p.write(10)
		time.AfterFunc(45*time.Second, p.k.Inject(fault.Produce().Topic("out").Error(errcode.NotEnoughReplicas)).Remove)
		w := p.pod("a", consumer.UntilEnd(), consumer.InstanceID("a"), txn.TransformCommitEvery(time.Hour))
		require.NoError(t, w.transform(copyRecord).wait())
		require.ElementsMatch(t, numbers(0, 10), p.outcome())
	})
}

func TestASeekUnderTransform(t *testing.T) {
	for name, c := range map[string]struct {
		to   int64
		want []string
	}{
		"back":    {2, slices.Concat(numbers(0, 5), numbers(2, 10))},
		"forward": {7, slices.Concat(numbers(0, 5), numbers(7, 10))},
	} {
		t.Run(name, func(t *testing.T) {
			inTransformPlant(t, 1, func(t *testing.T, p *plant) {
				release := make(chan struct{})
				w := p.pod("a", txn.TransformCommitEvery(10*time.Second)).transform(stuckAt(5, release, copyRecord))
				p.write(1)
				p.await(1)
				p.write(9)
				time.Sleep(time.Second) // 1 to 4 wait for the commit, and 6 to 9 for record 5
				require.NoError(t, w.c.Seek(firstInput, consumer.AtOffset(c.to)))
				close(release)
				p.idle()
				require.Equal(t, c.want, p.outcome())
			})
		})
	}
}

func TestTransformStopsAtAReplacedTopicAndDropsItsOutput(t *testing.T) {
	for name, opts := range map[string][]any{
		"Assign":  {assigned{}},
		"classic": {consumer.GroupProtocol("classic")},
		"KIP-848": {consumer.GroupProtocol("consumer")},
		"Adopt":   {consumer.GroupProtocol("consumer"), consumer.OnTopicReplaced(consumer.ReplacedAdopt)},
	} {
		t.Run(name, func(t *testing.T) {
			inTransformPlant(t, 1, func(t *testing.T, p *plant) {
				w := p.pod("a", append(opts, txn.TransformCommitEvery(time.Minute))...).transform(copyRecord)
				p.write(1)
				p.await(1)
				p.write(9)
				time.Sleep(time.Second)

				_, err := admin.New(p.cl).DeleteTopics(t.Context(), "in")
				require.NoError(t, err)
				require.NoError(t, p.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "in", Partitions: 1}))
				p.cl = connect(t, p.k)
				p.write(3)
				require.ErrorIs(t, w.wait(), consumer.ErrTopicReplaced)
				_ = w.cl.Close() // it may have an offset of the old topic

				p.pod("a", opts...).transform(copyRecord)
				p.idle()
				require.Equal(t, []string{"0", "10", "11", "12"}, p.outcome())
			})
		})
	}
}

func TestTransformIgnoresAListOfRun(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		p.write(10)
		old := p.pod("old")
		old.start(func(ctx context.Context) error {
			return old.c.Run(ctx, func(_ context.Context, r consumer.Record) error {
				if r.Offset == 0 {
					return errCall
				}
				return nil
			}, consumer.SetAside(1<<20), consumer.GracePeriod(time.Second))
		})
		time.Sleep(10 * time.Second)
		require.NoError(t, old.stop())

		w := p.pod("a").transform(copyRecord)
		p.once()
		require.Contains(t, w.log.String(), "the list of SetAside beside an offset is ignored")
	})
}

func TestTransformRefusesWhatCouldLoseOutput(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		ctx, w, other := t.Context(), p.pod("a"), p.pod("b", consumer.Group("other"))
		own, err := producer.New(w.cl)
		require.NoError(t, err)
		shared, err := consumer.New(w.cl, consumer.ShareGroup("q"), consumer.Topics("in"))
		require.NoError(t, err)
		ungrouped, err := consumer.New(w.cl, consumer.Topics("in"))
		require.NoError(t, err)

		_, err = txn.New(ctx, w.cl, "c", txn.TransformCommitEvery(0))
		require.ErrorContains(t, err, "TransformCommitEvery")
		require.ErrorContains(t, w.s.Transform(ctx, w.c, nil), "the handler is nil")
		require.ErrorContains(t, w.s.Transform(ctx, nil, copyRecord), "the consumer is nil")
		require.ErrorContains(t, w.s.Transform(ctx, w.c, copyRecord, func(o *consumer.RunOptions) { o.Producer = own }), "Producer")
		require.ErrorIs(t, w.s.Transform(ctx, shared, copyRecord), consumer.ErrSharing)
		require.ErrorIs(t, w.s.Transform(ctx, ungrouped, copyRecord), consumer.ErrNoGroup)

		stop, err := w.s.Consume(w.c)
		require.NoError(t, err)
		require.ErrorIs(t, w.s.Transform(ctx, other.c, copyRecord), txn.ErrOpen)
		require.ErrorIs(t, other.s.Transform(ctx, w.c, copyRecord), consumer.ErrInTransaction)
		stop()

		p.write(1)
		w.transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
			assert.ErrorIs(t, w.c.Commit(ctx), consumer.ErrInTransaction)
			assert.ErrorIs(t, w.c.CommitRecords(ctx, r), consumer.ErrInTransaction)
			assert.ErrorIs(t, w.c.CommitOffsets(ctx, map[consumer.TopicPartition]consumer.Offset{firstInput: {At: 1}}),
				consumer.ErrInTransaction)
			w.c.CommitAsync(func(err error) { assert.ErrorIs(t, err, consumer.ErrInTransaction) })

			assert.ErrorIs(t, w.s.Do(ctx, nil), txn.ErrOpen)
			assert.ErrorIs(t, w.s.Pipe(ctx, other.c, passOn), txn.ErrOpen)
			assert.ErrorIs(t, w.s.Transform(ctx, other.c, copyRecord), txn.ErrOpen)
			assert.ErrorIs(t, other.s.Transform(ctx, w.c, copyRecord), consumer.ErrBusy)
			assert.ErrorIs(t, other.s.Pipe(ctx, w.c, passOn), consumer.ErrBusy)
			return copyOf(r), nil
		})
		p.once()
	})
}

func TestTransformWarnsOfReadUncommitted(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		w := p.pod("a", consumer.From(consumer.Latest), consumer.Isolation(consumer.ReadUncommitted)).transform(copyRecord)
		time.Sleep(5 * time.Second)
		p.write(3)
		p.once()
		require.Len(t, w.log.Lines("isolation.level"), 1)
	})
}
