package stream_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire"
)

// The client is closed a little later each time, so that this meets every step on the way to a view.
func TestViewReturnsWhenItsClientIsClosed(t *testing.T) {
	for after, opened := time.Duration(0), false; !opened; after += 10 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Topic("words", 1))
			k.Inject(fault.On(wire.KeyMetadata, wire.KeyDescribeTopicPartitions).Delay(25 * time.Millisecond))
			cl, err := client.New(client.Cluster(k))
			require.NoError(t, err)
			defer cl.Close()
			counts := stream.From[string, int64](stream.New("app"), "words").Count("counts")
			closing := time.AfterFunc(after, func() { _ = cl.Close() })
			began := time.Now()
			_, err = counts.View(t.Context(), cl)
			opened = closing.Stop()
			require.Less(t, time.Since(began), after+time.Second, "closed after %s: %v", after, err)
			if opened {
				require.NoError(t, err)
			}
		})
	}
}
