package fakebroker_test

import (
	"context"
	"io"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func sendAt(t *testing.T, k *fakebroker.Cluster, at time.Time) error {
	cl := quietClient(t, k)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book"), Timestamp: at})
	return err
}

func TestACopyInABubbleTakesTheTimestampsOfItsData(t *testing.T) {
	wiretest.LongTest(t)
	for name, opt := range map[string]fakebroker.Option{"memory": fakebroker.Brokers(1), "three": fakebroker.Brokers(3),
		"disk": fakebroker.Dir(t.TempDir()), "TCP": fakebroker.Listen("127.0.0.1:0")} {
		t.Run(name, func(t *testing.T) {
			seeded, now := fakebroker.Start(t, fakebroker.Topic("orders", 1), opt), time.Now()
			require.NoError(t, sendAt(t, seeded, now))

			synctest.Test(t, func(t *testing.T) {
				saveAndLoad := func(s *fakebroker.Snapshot) *fakebroker.Snapshot {
					file := filepath.Join(t.TempDir(), "seeded.tar.gz")
					require.NoError(t, s.Save(file))
					s, err := fakebroker.LoadSnapshot(file)
					require.NoError(t, err)
					return s
				}
				s, err := seeded.Snapshot(t.Context())
				require.NoError(t, err)
				loaded := fakebroker.Start(t, fakebroker.From(saveAndLoad(saveAndLoad(s))))
				again, err := loaded.Snapshot(t.Context())
				require.NoError(t, err)

				for _, k := range []*fakebroker.Cluster{seeded.Fork(t), seeded.Fork(t).Fork(t), loaded,
					fakebroker.Start(t, fakebroker.From(s)), fakebroker.Start(t, fakebroker.From(again))} {
					assert.NoError(t, sendAt(t, k, now))
					assert.ErrorIs(t, sendAt(t, k, now.Add(2*time.Hour)), errcode.InvalidTimestamp)
				}
				strict := seeded.Fork(t, fakebroker.Config("log.message.timestamp.after.max.ms", "1000"))
				assert.ErrorIs(t, sendAt(t, strict, now), errcode.InvalidTimestamp)
			})
		})
	}
}

// The runtime would end the process if a method left a channel of the bubble in the cluster.
func TestNoMethodOfAClusterFromOutsideEndsTheProcess(t *testing.T) {
	works := []string{"Snapshot", "TopicRecords", "AwaitTopic", "AwaitRecords"}
	for _, brokers := range []int{1, 3} {
		k := fakebroker.Start(t, fakebroker.Brokers(brokers), fakebroker.Topic("orders", 1))
		require.NoError(t, sendAt(t, k, time.Now()))

		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			samples := []any{ctx, t, io.Discard, "orders", 1, fault.Produce().Delay(time.Millisecond), fakebroker.DiskFault{Delay: time.Microsecond}}
			for method, call := range reflect.ValueOf(k).Methods() {
				results := call.Call(argumentsFor(call.Type(), samples))
				takesContext := call.Type().NumIn() > 0 && call.Type().In(0) == reflect.TypeFor[context.Context]()
				if !takesContext || method.Name == "Play" || method.Name == "DialContext" {
					continue
				}
				err, _ := results[len(results)-1].Interface().(error)
				if slices.Contains(works, method.Name) {
					assert.NoError(t, err, method.Name)
				} else {
					assert.Error(t, err, method.Name)
				}
			}

			_, err := k.TopicRecords(ctx, "orders", 2)
			assert.ErrorContains(t, err, "k.Fork(t)")
			assert.ErrorContains(t, k.Play(ctx, nil)(), "k.Fork(t)")
			assert.ErrorContains(t, k.Close(), "k.Fork(t)")
			assert.ErrorContains(t, k.InjectDisk(fakebroker.DiskFault{}).Await(ctx, 1), "k.Fork(t)")
			assert.Error(t, k.Inject(fault.Produce()).Await(ctx, 1))
			assert.ErrorContains(t, sendAt(t, k, time.Now()), "k.Fork(t)")
		})
		require.NoError(t, sendAt(t, k, time.Now()))
		require.NoError(t, k.Restart(t.Context()))
	}
}

// argumentsFor returns the first sample that fits each parameter, or its zero value.
func argumentsFor(f reflect.Type, samples []any) (args []reflect.Value) {
	for i := range f.NumIn() {
		if f.IsVariadic() && i == f.NumIn()-1 {
			break
		}
		arg := reflect.Zero(f.In(i))
		if j := slices.IndexFunc(samples, func(s any) bool { return reflect.TypeOf(s).AssignableTo(f.In(i)) }); j >= 0 {
			arg = reflect.ValueOf(samples[j])
		}
		args = append(args, arg)
	}
	return args
}

// A fork pauses the disks of its original, whose writers then wait outside of the bubble.
func TestABubbleForksAClusterThatIsWrittenTo(t *testing.T) {
	wiretest.LongTest(t)
	k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 3), fakebroker.Dir(t.TempDir()))
	p, err := producer.New(quietClient(t, k))
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for ctx.Err() == nil {
			_, _ = p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book")})
		}
	})

	_, err = k.TopicRecords(ctx, "orders", 1)
	require.NoError(t, err)
	for range wiretest.Effort(t, 3, 5) {
		synctest.Test(t, func(t *testing.T) {
			_, err := k.Fork(t).TopicRecords(t.Context(), "orders", 1)
			require.NoError(t, err)
		})
	}
}
