package consumer_test

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// logging makes a client that logs from that level up.
func logging(t *testing.T, k *fakebroker.Cluster, level slog.Level) (*client.Client, *wiretest.Log) {
	w := &wiretest.Log{}
	cl, err := client.New(client.Cluster(k), client.Logger(w.Logger(level)))
	require.NoError(t, err)
	return cl, w
}

func TestTopicThatDoesNotExistIsAWarning(t *testing.T) {
	for name, opts := range map[string][]consumer.Option{"member": {consumer.Group("g"), consumer.Topics("ordres")}, "all partitions": {consumer.Topics("ordres")},
		"by hand": {consumer.Assign("ordres", 0)}, "offsets in a group": {consumer.Group("g"), consumer.Assign("ordres", 0)}} {
		t.Run(name, func(t *testing.T) {
			onBroker(t, func(t *testing.T, k *fakebroker.Cluster, _ *client.Client) {
				cl, w := logging(t, k, slog.LevelWarn)
				c, err := consumer.New(cl, opts...)
				require.NoError(t, err)
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				_, err = c.Poll(ctx, 0)
				require.ErrorIs(t, err, context.DeadlineExceeded)
				require.Len(t, w.Lines("WARN", "cause=UNKNOWN_TOPIC_OR_PARTITION", "topics=ordres", "did you mean orders?"), 1)
				time.Sleep(30 * time.Second)
				require.Len(t, w.Lines("WARN"), 1, "once")
				require.NoError(t, c.Close())
				require.NoError(t, cl.Close())
			}, fakebroker.Topic("orders", 1), fakebroker.Config("auto.create.topics.enable", "false"))
		})
	}
}

// TestRetriesAndDeadLettersAreNotSilent: both are events and counted. The first dead letter is a warning, more of them are one line
// a minute.
func TestRetriesAndDeadLettersAreNotSilent(t *testing.T) {
	onBroker(t, func(t *testing.T, k *fakebroker.Cluster, plain *client.Client) {
		write(t, plain, "orders", 0, 50)
		cl, w := logging(t, k, slog.LevelInfo)
		var mu sync.Mutex
		events := map[consumer.EventKind]int{}
		c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd(), consumer.OnEvent(func(e consumer.Event) {
			mu.Lock()
			defer mu.Unlock()
			events[e.Kind]++
		}))
		require.NoError(t, err)
		require.NoError(t, c.Run(t.Context(), func(context.Context, consumer.Record) error { return errors.New("sold out") },
			consumer.Attempts(3), consumer.RetryBackoff(time.Millisecond), consumer.DeadLetter("dead"), consumer.DeadLettersPerMinute(0)))
		time.Sleep(time.Second)
		mu.Lock()
		require.Equal(t, []int{100, 50}, []int{events[consumer.EventFailed], events[consumer.EventDeadLetter]})
		mu.Unlock()
		m := cl.Metrics()
		require.Equal(t, []int64{100, 50}, []int64{m.RecordRetries, m.DeadLetters})
		require.Len(t, w.Lines("WARN", "dead-letter topic", "sold out"), 1)
		require.Len(t, w.Lines("INFO", "got partitions", "orders-0"), 1)
		require.NoError(t, c.Close())
		require.Len(t, w.Lines("INFO", "gives partitions up", "orders-0"), 1)
		require.NoError(t, cl.Close())
	}, fakebroker.Topic("orders", 1), fakebroker.Topic("dead", 1))
}

func TestLostMembershipIsAWarning(t *testing.T) {
	onBroker(t, func(t *testing.T, k *fakebroker.Cluster, other *client.Client) {
		cl, w := logging(t, k, slog.LevelWarn)
		opts := []consumer.Option{consumer.Group("g"), consumer.Topics("orders"), consumer.InstanceID("one"), consumer.GroupProtocol("classic")}
		c, err := consumer.New(cl, opts...)
		require.NoError(t, err)
		reads := func(c *consumer.Consumer) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			_, err = c.Poll(ctx, 0)
		}
		reads(c)
		twin, err := consumer.New(other, opts...)
		require.NoError(t, err)
		reads(twin)
		reads(c)
		require.ErrorIs(t, err, consumer.ErrFenced)
		require.Len(t, w.Lines("partitions are lost", "orders-0"), 1)
		require.Len(t, w.Lines("the membership has ended"), 1)
		require.NoError(t, twin.Close())
		_ = c.Close()
		require.NoError(t, cl.Close())
	}, fakebroker.Topic("orders", 1))
}

// With KIP-848 a killed static member keeps its instance id for a session. Its successor reads nothing meanwhile.
// The brokers' session counts, not that of the client.
func TestWaitingForAnInstanceIDIsAWarning(t *testing.T) {
	onBroker(t, func(t *testing.T, k *fakebroker.Cluster, other *client.Client) {
		write(t, other, "orders", 0, 1)
		killed, err := groupmember.Join(t.Context(), other, groupmember.Group("g"), groupmember.Topics("orders"),
			groupmember.InstanceID("one"), groupmember.Protocol(groupmember.ProtocolConsumer))
		require.NoError(t, err)
		killed.Abandon()

		cl, w := logging(t, k, slog.LevelWarn)
		c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.InstanceID("one"),
			consumer.From(consumer.Earliest), consumer.SessionTimeout(10*time.Second))
		require.NoError(t, err)
		began := time.Now()
		_, err = c.Poll(t.Context(), 0)
		require.NoError(t, err)
		require.Greater(t, time.Since(began), 55*time.Second)
		require.Len(t, w.Lines("WARN", "work waits", "another member with this group.instance.id"), 1)
		require.Equal(t, w.Lines("WARN"), w.Lines("UNRELEASED_INSTANCE_ID"))
		require.NoError(t, c.Close())
		require.NoError(t, cl.Close())
	}, fakebroker.Topic("orders", 1), fakebroker.Config("group.consumer.session.timeout.ms", "60000"))
}
