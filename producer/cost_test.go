package producer_test

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/message"
)

// The counts include the peer's allocations, some dozens for each request. Virtual time keeps the number of requests
// independent of the machine.
func TestRecordsAllocateNothing(t *testing.T) {
	const records, callers = 10_000, 500
	r := producer.Record{Topic: "orders", Key: []byte("42"), Value: make([]byte, 100)}
	done := func(producer.Ack, error) {}
	for name, send := range map[string]func(context.Context, *producer.Producer){
		"Submit": func(ctx context.Context, p *producer.Producer) {
			for range records {
				_ = p.Submit(ctx, r, done)
			}
		},
		"SendAll": func(ctx context.Context, p *producer.Producer) {
			_, _ = p.SendAll(ctx, func(yield func(producer.Record) bool) {
				for i := 0; i < records && yield(r); i++ {
				}
			})
		},
		"Send": func(ctx context.Context, p *producer.Producer) {
			var wg sync.WaitGroup
			for range callers {
				wg.Go(func() {
					for range records / callers {
						_, _ = p.Send(ctx, r)
					}
				})
			}
			wg.Wait()
		},
	} {
		if name == "Send" && raceDetector() {
			continue // sync.Pool then drops waiters on purpose
		}
		synctest.Test(t, func(t *testing.T) {
			cl := swallow(t, 1, time.Millisecond)
			p, err := producer.New(cl)
			require.NoError(t, err)
			allocs := testing.AllocsPerRun(1, func() {
				send(t.Context(), p)
				require.NoError(t, p.Flush(t.Context()))
			})
			require.Equal(t, int64(2*records), cl.Metrics().SentRecords, name)
			require.Less(t, allocs/records, 0.5, name)
		})
	}
}

func raceDetector() bool {
	info, _ := debug.ReadBuildInfo()
	return slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// The calls that a response wakes join the next request. They would otherwise wait for two round trips each.
func TestSendsInLoopsShareOneRequest(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		l := newLogs(t, "orders")
		l.setFault(func(int, *message.ProduceRequest) misdeed { return misdeed{delay: time.Millisecond} })
		p := l.producer()
		began := time.Now()
		var wg sync.WaitGroup
		for i := range int32(30) {
			wg.Go(func() {
				for range 20 {
					if _, err := p.Send(t.Context(), text("orders", "book").To(i%3)); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
		require.Len(t, l.records("orders", -1), 600)
		require.Less(t, time.Since(began), 30*time.Millisecond)
	})
}

// Records of a burst share readings of the clock. That ends with the burst.
func TestTimestampsAfterABurst(t *testing.T) {
	t.Run("in a new batch", func(t *testing.T) { timestampsAfterABurst(t, time.Second) })
	t.Run("in its batch", func(t *testing.T) { timestampsAfterABurst(t, 3*time.Millisecond) })
}

func timestampsAfterABurst(t *testing.T, pause time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		l := newLogs(t, "orders")
		p := l.producer()
		for range 100 {
			require.NoError(t, p.Submit(t.Context(), text("orders", "burst").To(0), nil))
		}
		time.Sleep(pause)
		var want []int64
		for range 12 {
			want = append(want, time.Now().UnixMilli())
			require.NoError(t, p.Submit(t.Context(), text("orders", "slow").To(0), nil))
			time.Sleep(time.Millisecond)
		}
		require.NoError(t, p.Flush(t.Context()))
		for i, r := range l.records("orders", 0)[100:] {
			require.Equal(t, want[i], r.timestamp)
		}
	})
}

func TestEachRecordGetsItsOwnCallbackAndTimestamp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newLogs(t, "orders").producer()
		var got []string
		callback := func(name string) func(producer.Ack, error) {
			return func(a producer.Ack, err error) {
				got = append(got, fmt.Sprint(name, " ", a.Offset, a.Timestamp.UnixMilli(), err))
			}
		}
		a, b := callback("a"), callback("b") // the same code
		for i, done := range []func(producer.Ack, error){a, a, a, b, nil, nil, a} {
			r := producer.Record{Topic: "orders", Timestamp: time.UnixMilli(int64(10 + min(i/2, 1)))}
			require.NoError(t, p.Submit(t.Context(), r.To(0), done))
		}
		require.NoError(t, p.Flush(t.Context()))
		require.Equal(t, []string{"a 0 10 <nil>", "a 1 10 <nil>", "a 2 11 <nil>", "b 3 11 <nil>", "a 6 11 <nil>"}, got)
	})
}
