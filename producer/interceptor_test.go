package producer_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// pairing notes each end with the key that it has put into the context.
type pairing struct {
	mu   sync.Mutex
	ends []string
}

func (p *pairing) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	r.Headers = append(r.Headers, producer.Header{Key: "seen"})
	return context.WithValue(ctx, p, string(r.Key)), nil
}

func (p *pairing) OnEnd(ctx context.Context, r *producer.Record, ack producer.Ack, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ends = append(p.ends, fmt.Sprintf("%s %s %d %t", ctx.Value(p), r.Key, ack.Offset, errors.Is(err, producer.ErrNotWritten)))
}

func smallTopic(t *testing.T, opts ...producer.Option) (*fakebroker.Cluster, *producer.Producer) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Config("message.max.bytes", "1000"))
	cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	t.Cleanup(func() { cl.Close() })
	p, err := producer.New(cl, opts...)
	require.NoError(t, err)
	require.NoError(t, p.Warm(t.Context(), "orders"))
	return k, p
}

// One record is taken back from the middle of a batch. Then the batch is divided, because it is too large.
func TestEachOnSendHasItsOnEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen := new(pairing)
		k, p := smallTopic(t, producer.Intercept(seen))
		require.NoError(t, k.Stop(t.Context()))
		synctest.Wait()
		headers := make(producer.Headers, 0, 1)
		order := func(key string) producer.Record {
			return producer.Record{Topic: "orders", Key: []byte(key), Value: make([]byte, 600), Headers: headers}
		}
		require.NoError(t, p.Submit(t.Context(), order("a"), nil))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var sending sync.WaitGroup
		sending.Go(func() { p.Send(ctx, order("b")) })
		synctest.Wait()
		require.NoError(t, p.TrySubmit(order("c"), nil))
		sending.Wait()
		require.NoError(t, k.Restart(t.Context()))
		require.NoError(t, p.Close())
		require.Equal(t, []string{"b b -1 true", "a a 0 false", "c c 1 false"}, seen.ends)
		require.Zero(t, headers[:1][0], "the caller's array")
	})
}

func TestCloseReportsALostRecordOfADividedBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, p := smallTopic(t, producer.Intercept(new(pairing)))
		for _, size := range []int{10, 2000} {
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Value: make([]byte, size)}, nil))
		}
		p.Flush(t.Context())
		require.ErrorContains(t, p.Close(), "MESSAGE_TOO_LARGE")
	})
}

func TestSubmitWithoutInterceptorsAllocatesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, p := smallTopic(t)
		ctx, r := t.Context(), producer.Record{Topic: "orders"}
		require.NoError(t, p.Submit(ctx, r, nil))
		synctest.Wait()
		require.Zero(t, testing.AllocsPerRun(1000, func() { p.Submit(ctx, r, nil) }))
	})
}
