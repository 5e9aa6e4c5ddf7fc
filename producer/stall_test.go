package producer_test

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// keyless sends records without a key, and counts their results.
type keyless struct {
	p     *producer.Producer
	calls sync.WaitGroup

	mu     sync.Mutex
	failed int
	acked  map[int32]int // by partition
}

var keylessRecord = producer.Record{Topic: "orders", Value: make([]byte, 1000)}

func (l *keyless) done(a producer.Ack, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.failed++
		return
	}
	l.acked[a.Partition]++
}

func (l *keyless) submit(ctx context.Context) {
	if err := l.p.Submit(ctx, keylessRecord, l.done); err != nil {
		l.done(producer.Ack{}, err)
	}
}

func (l *keyless) send(ctx context.Context) {
	l.calls.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		l.done(l.p.Send(ctx, keylessRecord))
	})
}

// run writes 10 records a second, and returns the share that has failed.
func (l *keyless) run(t *testing.T, d time.Duration, write func(*keyless, context.Context)) float64 {
	l.failed, l.acked = 0, map[int32]int{}
	n := int(d / (100 * time.Millisecond))
	for range n {
		write(l, t.Context())
		time.Sleep(100 * time.Millisecond)
	}
	l.calls.Wait()
	require.NoError(t, l.p.Flush(t.Context()))
	return float64(l.failed) / float64(n)
}

var keylessWrites = map[string]func(*keyless, context.Context){"Submit": (*keyless).submit, "Send": (*keyless).send}

func TestRecordsWithoutAKeyAvoidABrokerThatCannotBeReached(t *testing.T) {
	wiretest.LongTest(t)
	for name, write := range keylessWrites {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, fakebroker.Brokers(3),
					fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 6, Replicas: 1}))
				var reachable atomic.Bool
				dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
					if addr == k.Addrs()[2] && !reachable.Load() {
						<-ctx.Done()
						return nil, ctx.Err()
					}
					return k.DialContext(ctx, network, addr)
				}
				cl, err := client.New(client.Seeds(k.Addrs()[0]), client.Dialer(dial), client.Logger(slog.New(slog.DiscardHandler)))
				require.NoError(t, err)
				defer cl.Close()
				l := new(keyless)
				l.p, err = producer.New(cl)
				require.NoError(t, err)

				failed := l.run(t, wiretest.Effort(t, 2*time.Minute, 10*time.Minute), write)
				t.Logf("%.1f %% have failed", 100*failed)
				require.Less(t, failed, 0.15, "a third is meant for that broker")

				reachable.Store(true)
				time.Sleep(time.Minute)
				require.Zero(t, l.run(t, time.Minute, write))
				require.Greater(t, len(l.acked), 4, "the broker gets records again")
			})
		})
	}
}

func TestRecordsWithoutAKeyStayOnTheOnlyPartitionThatTakesThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := distant(t, 1, 2, 0)
		k.Inject(fault.Produce().Partition(1).Error(errcode.NotEnoughReplicas))
		l := &keyless{p: newStream(t, k).p}
		require.Less(t, l.run(t, time.Minute, (*keyless).submit), 0.1)
	})
}

func TestSendsThatGaveUpAreNotLost(t *testing.T) {
	withLog(t, func(t *testing.T, k *fakebroker.Cluster, p *producer.Producer, log *wiretest.Log) {
		hanging := k.Inject(fault.Produce().Hang())
		_, err := p.Send(deadline(t, time.Second), text("orders", "v"))
		require.ErrorIs(t, err, producer.ErrOutcomeUnknown)
		time.Sleep(3 * time.Minute)
		hanging.Remove()
		require.NoError(t, p.Close())
		require.Empty(t, log.Lines("were lost"))
	})
}

func TestPartitionsThatFailShareTheirRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 100
		k := distant(t, 1, partitions, 0)
		s := newStream(t, k)
		var requests atomic.Int64
		s.submit(100, 1000, nil)
		require.NoError(t, s.p.Flush(t.Context()))

		tooFew := k.Inject(fault.Produce().When(func(fault.Point) bool { return requests.Add(1) > 0 }).
			Error(errcode.NotEnoughReplicas))
		for i := range int32(partitions) {
			s.submit(1, 100, func(_ int, r *producer.Record) { *r = r.To(i) })
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		requests.Store(0)
		time.Sleep(10 * time.Second)
		require.InDelta(t, 25, requests.Load(), 17, "one to four a second")
		tooFew.Remove()
		s.requireNoFailure()
	})
}
