package txn_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// gateway is a service with a Writer, and its cluster. The topic "table" rejects a record without a key.
type gateway struct {
	*txn.Writer
	t   *testing.T
	k   *fakebroker.Cluster
	cl  *client.Client
	log wiretest.Log
}

func writerCluster(t *testing.T, level int16, opts ...fakebroker.Option) *fakebroker.Cluster {
	table := fakebroker.TopicSpec{Name: "table", Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}}
	usual := []fakebroker.Option{fakebroker.Feature("transaction.version", level), fewInternalPartitions,
		fakebroker.Config("auto.create.topics.enable", "false"),
		fakebroker.Topic("orders", 2), fakebroker.Topic("audit", 1), fakebroker.TopicWith(table)}
	return fakebroker.Start(t, append(usual, opts...)...)
}

func newGateway(t *testing.T, k *fakebroker.Cluster, opts ...txn.Option) *gateway {
	g := &gateway{t: t, k: k}
	var err error
	g.cl, err = client.New(client.Cluster(k), client.Jitter(1), client.Logger(g.log.Logger(slog.LevelWarn)))
	require.NoError(t, err)
	t.Cleanup(func() { _ = g.cl.Close() })
	g.Writer, err = txn.NewWriter(g.cl, "checkout", opts...)
	require.NoError(t, err)
	return g
}

// withGateway runs f in virtual time for each kind of transaction, with round trips of 2 ms.
func withGateway(t *testing.T, f func(*testing.T, *gateway), opts ...fakebroker.Option) {
	everyLevel(t, func(t *testing.T, level int16) {
		synctest.Test(t, func(t *testing.T) {
			k := writerCluster(t, level, opts...)
			k.Net().Delay(time.Millisecond, fakebroker.Clients)
			f(t, newGateway(t, k))
		})
	})
}

// pay writes a value to "orders" and "audit", together with more records.
func (g *gateway) pay(ctx context.Context, value string, more ...producer.Record) error {
	return g.Send(ctx, append([]producer.Record{text("orders", value), text("audit", value)}, more...)...)
}

func (g *gateway) payWithin(d time.Duration, value string, more ...producer.Record) error {
	ctx, cancel := context.WithTimeout(g.t.Context(), d)
	defer cancel()
	return g.pay(ctx, value, more...)
}

// begin is pay on another goroutine.
func (g *gateway) begin(ctx context.Context, value string, more ...producer.Record) <-chan error {
	result := make(chan error, 1)
	go func() { result <- g.pay(ctx, value, more...) }()
	synctest.Wait()
	return result
}

// paid returns the values of the committed calls of pay, after it has checked that each is whole.
func (g *gateway) paid() (values []string) {
	inTopic := map[string][]string{}
	for _, r := range readCommitted(g.t, g.k, "orders", "audit") {
		inTopic[r.Topic] = append(inTopic[r.Topic], string(r.Value))
	}
	require.Equal(g.t, inTopic["orders"], inTopic["audit"])
	return inTopic["orders"]
}

// readCommitted reads topics with another client, once their transactions have ended.
func readCommitted(t *testing.T, k *fakebroker.Cluster, topics ...string) (all []consumer.Record) {
	cl, err := client.New(client.Cluster(k), client.Logger(nil))
	require.NoError(t, err)
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Topics(topics...), consumer.UntilEnd())
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	for r, err := range c.Records(ctx) {
		require.NoError(t, err)
		all = append(all, r)
	}
	require.NoError(t, ctx.Err())
	return all
}

// assertOutcome checks that err has the outcome and the causes, and no other outcome.
func assertOutcome(t *testing.T, err, outcome error, causes ...error) {
	t.Helper()
	unknown := outcome == producer.ErrOutcomeUnknown
	assert.Equal(t, !unknown, errors.Is(err, producer.ErrNotWritten), "%v", err)
	assert.Equal(t, unknown, errors.Is(err, producer.ErrOutcomeUnknown), "%v", err)
	assert.Equal(t, unknown, errors.Is(err, txn.ErrOutcomeUnknown), "%v", err)
	assert.Equal(t, unknown, txn.Class(err) == txn.OutcomeUnknown, "%v", err)
	assert.NotErrorIs(t, err, txn.ErrFenced)
	for _, cause := range causes {
		assert.ErrorIs(t, err, cause)
	}
}
