package consumer_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
)

// firstResponse closes arrived when the first request of a kind has ended.
type firstResponse struct {
	client.NopObserver
	key     wire.Key
	arrived chan struct{}
	once    sync.Once
}

func (o *firstResponse) Requested(e client.RequestEvent) {
	if e.Key == o.key {
		o.once.Do(func() { close(o.arrived) })
	}
}

// A Shutdown without time does not wait for the goroutine that starts a partition. That one then finds no fetcher.
// Which of them comes first is chance: 'ottla test' tries the orders.
func TestShutdownWhileTheOffsetsArrive(t *testing.T) {
	for _, key := range []wire.Key{wire.KeyOffsetFetch, wire.KeyListOffsets, wire.KeyOffsetCommit} {
		for _, use := range []string{"Run", "Records", "Poll"} {
			t.Run(fmt.Sprint(key, ", ", use), func(t *testing.T) {
				onBroker(t, func(t *testing.T, k *fakebroker.Cluster, _ *client.Client) {
					watch := &firstResponse{key: key, arrived: make(chan struct{})}
					cl, err := client.New(client.Cluster(k), client.Observe(watch))
					require.NoError(t, err)
					c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Latest))
					require.NoError(t, err)
					read := make(chan int)
					go func() { read <- uses[use](t.Context(), c, func() {}) }()
					<-watch.arrived
					runtime.Gosched()
					ended, cancel := context.WithCancel(t.Context())
					cancel()
					_ = c.Shutdown(ended) // it has no time to leave the group
					require.Zero(t, <-read)
					require.NoError(t, cl.Close())
				}, fakebroker.Topic("orders", 1))
			})
		}
	}
}
