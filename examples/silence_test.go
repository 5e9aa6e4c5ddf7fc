package examples

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// failures are programs in which something goes wrong, and what their users have to read. None of them sets a logger.
var failures = map[string]struct {
	says string
	make func(t *testing.T, ctx context.Context)
}{
	"a wrong address": {"nowhere:9092", func(t *testing.T, ctx context.Context) {
		refused := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("connection refused") }
		cl, err := client.New(client.Seeds("nowhere:9092"), client.Dialer(refused))
		require.NoError(t, err)
		defer cl.Close()
		consume(t, ctx, cl, "orders")
	}},
	"a topic that does not exist": {"did you mean orders", func(t *testing.T, ctx context.Context) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Config("auto.create.topics.enable", "false"))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		consume(t, ctx, cl, "odrers")
	}},
	"a login that fails": {"alice", func(t *testing.T, ctx context.Context) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.User("alice", "wonderland"))
		cl, err := client.New(client.Cluster(k), client.SASL(sasl.Plain(sasl.User("alice", "looking-glass"))))
		require.NoError(t, err)
		defer cl.Close()
		consume(t, ctx, cl, "orders")
	}},
	"a dead letter": {"orders-dead", func(t *testing.T, ctx context.Context) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("orders-dead", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		defer p.Close()
		_, err = p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("broken")})
		require.NoError(t, err)
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
		require.NoError(t, err)
		defer c.Close()
		c.Run(ctx, func(context.Context, consumer.Record) error { return consumer.Permanent(errors.New("no price")) }, consumer.DeadLetter("orders-dead"))
	}},
	"records that fail without a callback": {"orders", func(t *testing.T, ctx context.Context) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		k.Inject(fault.Produce().Topic("orders").Error(errcode.TopicAuthorizationFailed))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		defer p.Close()
		for range 1000 {
			require.NoError(t, p.Submit(ctx, producer.Record{Topic: "orders", Value: []byte("book")}, nil))
		}
		<-ctx.Done()
	}},
}

func consume(t *testing.T, ctx context.Context, cl *client.Client, topic string) {
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics(topic))
	require.NoError(t, err)
	defer c.Close()
	c.Run(ctx, func(context.Context, consumer.Record) error { return nil })
}

// Nothing goes wrong in silence: each failure is on stderr within 5 s, once, and no more than three times in a minute.
func TestFailuresAreOnStderr(t *testing.T) {
	for name, m := range failures {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var out wiretest.Log // what a program without a logger writes to stderr
				before := slog.Default()
				slog.SetDefault(out.Logger(slog.LevelDebug))
				defer func() { slog.SetDefault(before); log.SetOutput(os.Stderr); log.SetFlags(log.LstdFlags) }()
				ctx, stop := context.WithCancel(t.Context())
				ended := make(chan struct{})
				go func() { defer close(ended); m.make(t, ctx) }() // ends with ctx
				defer func() { stop(); <-ended }()

				time.Sleep(5 * time.Second)
				synctest.Wait()
				require.Len(t, out.Lines(m.says), 1, "after 5 s:\n%s", &out)
				time.Sleep(time.Minute)
				synctest.Wait()
				require.LessOrEqual(t, len(out.Lines("level=")), 4, "after a minute:\n%s", &out)
			})
		})
	}
}
