package consumer_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// A wayToRun calls handle for the records of "orders", and has a consumer of its own.
type wayToRun func(ctx context.Context, fl *fleet, handle consumer.Handler, grace consumer.RunOption) error

var waysToRun = map[string]wayToRun{
	"Run": func(ctx context.Context, fl *fleet, handle consumer.Handler, grace consumer.RunOption) error {
		return fl.member(quiet).Run(ctx, handle, grace)
	},
	"retry topics": func(ctx context.Context, fl *fleet, handle consumer.Handler, grace consumer.RunOption) error {
		require.NoError(fl.t, fl.k.CreateTopic(fl.t.Context(), fakebroker.TopicSpec{Name: "later", Partitions: 1}))
		return fl.member(quiet).Run(ctx, handle, grace, consumer.RetryTopic("later", time.Minute))
	},
	"RunBatches": func(ctx context.Context, fl *fleet, handle consumer.Handler, grace consumer.RunOption) error {
		return fl.member(quiet).RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
			return handle(ctx, batch[0])
		}, grace)
	},
	"Mux": func(ctx context.Context, fl *fleet, handle consumer.Handler, grace consumer.RunOption) error {
		mux := consumer.NewMux(fl.member(quiet, consumer.GroupProtocol("consumer")))
		consumer.Handle(mux, "orders", consumer.Bytes, consumer.Bytes,
			func(ctx context.Context, r consumer.TypedRecord[[]byte, []byte]) error { return handle(ctx, r.Raw) })
		return mux.Run(ctx, grace)
	},
}

// stopDuring sends the signal at the start of the only call. It returns the error of Run, and its time from then on.
func stopDuring(t *testing.T, run func(context.Context, consumer.Handler) error, call func(context.Context) error) (time.Duration, error) {
	ctx, signal := context.WithCancel(t.Context())
	defer signal()
	var signalled atomic.Pointer[time.Time]
	err := run(ctx, func(ctx context.Context, _ consumer.Record) error {
		assert.Nil(t, signalled.Swap(new(time.Now())), "a second call")
		signal()
		return call(ctx)
	})
	return time.Since(*signalled.Load()), err
}

func inEachWay(t *testing.T, grace time.Duration, test func(*testing.T, *fleet, func(context.Context, consumer.Handler) error)) {
	for name, way := range waysToRun {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 1)
				test(t, fl, func(ctx context.Context, handle consumer.Handler) error {
					return way(ctx, fl, handle, consumer.GracePeriod(grace))
				})
			})
		})
	}
}

// callOf returns a call that needs so long, unless its ctx ends.
func callOf(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func TestACallThatFitsTheGracePeriodIsCommitted(t *testing.T) {
	for _, grace := range []time.Duration{time.Second, 2 * time.Minute} {
		inEachWay(t, grace, func(t *testing.T, fl *fleet, run func(context.Context, consumer.Handler) error) {
			took, err := stopDuring(t, run, callOf(grace-time.Millisecond))
			require.NoError(t, err)
			require.Less(t, took, grace+time.Second)
			require.EqualValues(t, 1, fl.offset())
		})
	}
}

func TestALongerCallIsCancelledAndNotCommitted(t *testing.T) {
	inEachWay(t, 20*time.Second, func(t *testing.T, fl *fleet, run func(context.Context, consumer.Handler) error) {
		took, err := stopDuring(t, run, callOf(time.Hour))
		require.NoError(t, err)
		require.InDelta(t, 20, took.Seconds(), 0.5)
		require.Less(t, fl.offset(), int64(1))
	})
}

func TestAGracefulStopLeavesAHandlerThatIgnoresItsContext(t *testing.T) {
	inEachWay(t, 20*time.Second, func(t *testing.T, _ *fleet, run func(context.Context, consumer.Handler) error) {
		released := make(chan struct{})
		defer close(released)
		took, err := stopDuring(t, run, func(context.Context) error {
			<-released
			return nil
		})
		require.ErrorContains(t, err, "has not returned")
		require.Equal(t, 25*time.Second, took)
	})
}

func TestAGracefulStopReportsALostCommitInTime(t *testing.T) {
	inEachWay(t, 20*time.Second, func(t *testing.T, fl *fleet, run func(context.Context, consumer.Handler) error) {
		defer fl.k.Net().Heal()
		took, err := stopDuring(t, run, func(context.Context) error {
			fl.k.Net().Split(fakebroker.Clients)
			return nil
		})
		t.Log(err)
		require.ErrorContains(t, err, "commit")
		require.NotErrorIs(t, err, context.Canceled)
		require.LessOrEqual(t, took, 25*time.Second)
	})
}

// The session expires while a call still runs, so no commit is even tried for the record before it.
func TestAGracefulStopReportsFinishedRecordsOfALostPartition(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		defer fl.k.Net().Heal()
		fl.writeKeys(2, func(int) string { return "one key" })
		ctx, signal := context.WithCancel(t.Context())
		defer signal()
		err := fl.member(quiet).Run(ctx, func(ctx context.Context, r consumer.Record) error {
			if r.Offset == 0 {
				return nil
			}
			fl.k.Net().Split(fakebroker.Clients)
			signal()
			return callOf(time.Hour)(ctx)
		}, consumer.GracePeriod(20*time.Second))
		require.ErrorContains(t, err, "the finished records of orders-0 are not committed")
	})
}

func TestAGracefulStopReportsWhatAnOutageHasLostUnlessTheMemberIsBack(t *testing.T) {
	for _, back := range []bool{false, true} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			defer fl.k.Net().Heal()
			fl.writeKeys(2, func(int) string { return "one key" })
			if back {
				time.AfterFunc(2*time.Minute, fl.k.Net().Heal)
			}
			outage := sync.OnceFunc(func() { fl.k.Net().Split(fakebroker.Clients) })
			err := fl.member(quiet).Run(within(t, 4*time.Minute), func(context.Context, consumer.Record) error {
				outage()
				return nil
			}, consumer.GracePeriod(20*time.Second))
			require.Equal(t, back, err == nil, "%v", err)
		})
	}
}

func TestAGracefulStopReportsARecordThatFailsMeanwhile(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		_, err := stopDuring(t, func(ctx context.Context, handle consumer.Handler) error {
			return fl.member().Run(ctx, handle, consumer.GracePeriod(20*time.Second))
		}, func(context.Context) error {
			time.Sleep(time.Second)
			return consumer.Permanent(errWrite)
		})
		require.ErrorAs(t, err, new(*consumer.RecordError))
	})
}

func TestASignalBeforeRunIsAGracefulStop(t *testing.T) {
	inEachWay(t, 20*time.Second, func(t *testing.T, _ *fleet, run func(context.Context, consumer.Handler) error) {
		ctx, signal := context.WithCancel(t.Context())
		signal()
		began := time.Now()
		require.NoError(t, run(ctx, nop))
		require.Less(t, time.Since(began), time.Second)
	})
}

func TestAGracePeriodChangesNoOtherEndOfRun(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		grace := consumer.GracePeriod(time.Second)
		c := fl.member(consumer.UntilEnd())
		failing := func(context.Context, consumer.Record) error { return consumer.Permanent(errWrite) }
		require.ErrorIs(t, c.Run(t.Context(), failing, grace), errWrite)
		require.NoError(t, c.Run(t.Context(), nop, grace), "the consumer is still open")
		require.ErrorContains(t, c.Run(t.Context(), nop, consumer.GracePeriod(-1)), "must not be negative")
		require.NoError(t, c.Close())
		require.ErrorIs(t, c.Run(t.Context(), nop, grace), consumer.ErrClosed)
	})
}

func TestAGracefulStopInAShareGroup(t *testing.T) {
	for call, again := range map[time.Duration]bool{19900 * time.Millisecond: false, time.Hour: true} {
		share(t, 1, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
			took, err := stopDuring(t, func(ctx context.Context, handle consumer.Handler) error {
				return sharer(t, cl).Run(ctx, handle, consumer.GracePeriod(20*time.Second), toDeadJobs)
			}, callOf(call))
			require.NoError(t, err)
			require.InDelta(t, 20, took.Seconds(), 1)

			var next tally
			require.NoError(t, sharer(t, cl).Run(within(t, time.Minute), next.handle, consumer.GracePeriod(0), toDeadJobs))
			require.Equal(t, again, next.len() > 0)
		})
	}
}

func TestAStaticMemberStaysAfterAGracefulStopUntilLeave(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			members := func() int {
				groups, err := fl.admin().DescribeGroups(t.Context(), "g")
				require.NoError(t, err)
				return len(groups[0].Members)
			}
			c := fl.member(consumer.InstanceID("pod-0"), consumer.GroupProtocol(protocol))
			require.NoError(t, c.Run(within(t, 5*time.Second), nop, consumer.GracePeriod(time.Second)))
			require.Equal(t, 1, members())
			require.NoError(t, c.Leave(t.Context()))
			require.Zero(t, members())
		})
	}
}

func TestAJobThatIsStoppedBeforeItsEndFails(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(40, func(int) string { return "one key" })
		err := fl.member(consumer.UntilEnd()).Run(within(t, 5*time.Second), func(ctx context.Context, _ consumer.Record) error {
			return callOf(time.Second)(ctx)
		}, consumer.GracePeriod(20*time.Second))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "stopped before the end")
	})
}

// In a rolling deploy, the signal comes while the member gives one of its partitions to the new pod.
func TestAStopDuringARevocationCancelsNoCallThatFits(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		fl.writeKeys(200, ownKeys)
		protocol := consumer.GroupProtocol("consumer")
		var cancelled atomic.Int64
		stop := running(t, fl.member(protocol), func(ctx context.Context, r consumer.Record) error {
			err := callOf(12*time.Second + 2*aboutASecond(r))(ctx)
			if err != nil {
				cancelled.Add(1)
			}
			return err
		}, consumer.GracePeriod(20*time.Second))
		time.Sleep(16 * time.Second)
		running(t, fl.member(protocol), nop)
		time.Sleep(3 * time.Second)
		require.NoError(t, stop())
		require.Zero(t, cancelled.Load())
	})
}
