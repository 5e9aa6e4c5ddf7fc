package producer_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// numbered submits records with the numbers [from, to), and fails the test if one of them fails.
func numbered(t *testing.T, p *producer.Producer, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		require.NoError(t, p.Submit(t.Context(), text("orders", fmt.Sprint(i)), func(_ producer.Ack, err error) {
			if err != nil {
				t.Errorf("record %d: %v", i, err)
			}
		}))
	}
}

// inOrder requires the numbers [0, n), each once and in order, in the log.
func inOrder(t *testing.T, k *fakebroker.Cluster, n int) {
	t.Helper()
	have, err := k.Records("orders", 0, 0)
	require.NoError(t, err)
	require.Len(t, have, n)
	for i, r := range have {
		require.Equal(t, fmt.Sprint(i), string(r.Value))
	}
}

// The producer recovers when a broker dies while it handles a request of any kind.
func TestBrokerIsKilledAtEachStep(t *testing.T) {
	for _, key := range []wire.Key{wire.KeyApiVersions, wire.KeyMetadata, wire.KeyInitProducerId, wire.KeyProduce} {
		for nth := 1; nth <= 2; nth++ {
			synctest.Test(t, func(t *testing.T) {
				k, p := start(t, []fakebroker.Option{fakebroker.Topic("orders", 1)}, producer.BatchSize(200))
				in := k.Inject(fault.On(key).Nth(nth).Delay(time.Second))
				killed := make(chan error, 1)
				go func() {
					if in.Await(t.Context(), 1) != nil {
						killed <- nil // there was no such request
						return
					}
					if err := k.Kill(context.Background()); err != nil {
						killed <- err
						return
					}
					time.Sleep(2 * time.Second)
					killed <- k.Restart(context.Background())
				}()
				numbered(t, p, 0, 50)
				require.NoError(t, p.Flush(t.Context()))
				if in.Hits() > 0 {
					require.NoError(t, <-killed, "%v %d", key, nth)
				}
				inOrder(t, k, 50)
			})
		}
	}
}

// Malformed responses delay records, but do not lose or reorder them.
func TestGarbageAnswersNeitherLoseNorDouble(t *testing.T) {
	for name, garbage := range map[string][]byte{
		"huge length":  {0x7f, 0xff, 0xff, 0xff, 1, 2, 3},
		"other answer": {0, 0, 0, 8, 9, 9, 9, 9, 0, 0, 0, 0},
		"HTTP":         []byte("HTTP/1.1 502 Bad Gateway\r\n\r\n"),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &logs{t: t, parts: map[string]*logPart{}}
				var n atomic.Int32
				l.Peer = wiretest.NewCluster(1, func(r *wiretest.Request) message.Response {
					response := l.respond(r)
					if r.Key == wire.KeyProduce && n.Add(1)%3 == 1 { // the batch is written, and the response is malformed
						return wiretest.Bytes(garbage)
					}
					return response
				})
				l.SetTopic("orders", 0, 1)
				t.Cleanup(l.Close)
				p := l.producer(producer.BatchSize(200))
				numbered(t, p, 0, 60)
				require.NoError(t, p.Flush(t.Context()))
				var want []string
				for i := range 60 {
					want = append(want, fmt.Sprint(i))
				}
				require.Equal(t, want, l.values("orders", 0))
			})
		})
	}
}

// A broker that stays away is an error within delivery.timeout.ms, typed and with what was tried.
func TestBrokerThatStaysAwayIsATypedError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, p := start(t, []fakebroker.Option{fakebroker.Topic("orders", 1)}, producer.DeliveryTimeout(10*time.Second), func(c *producer.Config) { c.RequestTimeout = 2 * time.Second })
		require.NoError(t, p.Warm(t.Context(), "orders"))
		require.NoError(t, k.Kill(t.Context()))
		began := time.Now()
		_, err := p.Send(t.Context(), text("orders", "x"))
		require.LessOrEqual(t, time.Since(began), 10*time.Second+time.Millisecond)
		require.ErrorIs(t, err, producer.ErrNotWritten)
	})
}
