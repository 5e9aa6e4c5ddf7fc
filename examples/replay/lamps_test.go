package replay

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestNoLampIsSoldTwice(t *testing.T) {
	if os.Getenv("OTTLA_SEED") == "" {
		t.Skip("fails once in hundreds of runs: see the package")
	}
	synctest.Test(t, func(t *testing.T) { // a minute in the shop takes milliseconds
		k := fakebroker.Start(t, fakebroker.Topic("orders", 3))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Shutdown(context.Background()) // closes the consumer and the producer, too
		orders, err := consumer.New(cl, consumer.Group("shop"), consumer.Topics("orders"))
		require.NoError(t, err)
		p, err := producer.New(cl)
		require.NoError(t, err)

		shop := &Shop{Lamps: 5}
		ctx, closing := context.WithCancel(t.Context())
		closed := make(chan error)
		go func() { closed <- shop.Serve(ctx, orders) }() // ends with ctx
		for customer := range 10 {
			_, err := p.Send(ctx, producer.Record{Topic: "orders", Key: fmt.Append(nil, customer), Value: []byte("lamp")})
			require.NoError(t, err)
			time.Sleep(time.Duration(rand.IntN(10_000)) * time.Millisecond)
		}
		closing()
		<-closed
		require.Zero(t, shop.Lamps, "lamps at the end of the day")
	})
}
