package examples

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// The ways into each package, as the package docs show them, in one program.
func TestFirstPage(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 3), fakebroker.Topic("payments", 1))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()

	p, err := producer.New(cl, producer.Compression(producer.Zstd))
	require.NoError(t, err)
	defer p.Close()
	ack, err := p.Send(ctx, producer.Record{Topic: "orders", Key: []byte("1"), Value: []byte("book"), Headers: producer.Headers{{Key: "from", Value: []byte("shop")}}})
	require.NoError(t, err)
	require.Zero(t, ack.Offset)

	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders", "payments"))
	require.NoError(t, err)
	defer c.Close()
	billed := errors.New("billed")
	ctx2, stop := context.WithCancelCause(ctx)
	err = c.Run(ctx2, func(ctx context.Context, r consumer.Record) error {
		if r.Topic == "payments" {
			stop(billed)
			return nil
		}
		_, err := p.Send(ctx, r.Forward("payments"))
		return err
	})
	require.ErrorIs(t, err, billed)

	c, err = consumer.New(cl, consumer.Topics("orders", "payments"), consumer.UntilEnd())
	require.NoError(t, err)
	defer c.Close()
	var seen []string
	for r, err := range c.Records(ctx) {
		require.NoError(t, err)
		seen = append(seen, r.Topic+" "+string(r.Value)+" from "+string(r.Headers.Get("from")))
	}
	require.ElementsMatch(t, []string{"orders book from shop", "payments book from shop"}, seen)

	s, err := txn.New(ctx, cl, "billing-1")
	require.NoError(t, err)
	defer s.Close()
}

// What people guess who know other clients compiles, and means what they expect.
func TestNaturalGuesses(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("copies", 4))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl, producer.Compression("zstd"), producer.Acks(producer.AcksAll))
	require.NoError(t, err)
	defer p.Close()
	for _, order := range []string{`{"Item":"book"}`, `{"Item":"pen"}`} {
		_, err = p.Send(ctx, producer.Record{Topic: "orders", Value: []byte(order), Timestamp: time.UnixMilli(1000)})
		require.NoError(t, err)
	}

	type order struct{ Item string }
	c, err := consumer.New(cl, consumer.Group("guesses"), consumer.Topics("orders"), consumer.ManualCommit())
	require.NoError(t, err)
	defer c.Close()
	typed := consumer.NewTyped(c, consumer.String, consumer.JSON[order])
	ctx2, stop := context.WithCancelCause(ctx)
	enough := errors.New("enough")
	err = typed.Run(ctx2, func(ctx context.Context, r consumer.TypedRecord[string, order]) error {
		_, err := p.Send(ctx, producer.Record{Topic: "copies", Headers: r.Raw.Headers, Timestamp: r.Raw.Timestamp, Value: []byte(r.Value.Item)}.To(3))
		require.NoError(t, err)
		if r.Value.Item == "pen" {
			stop(enough)
		}
		return nil
	}, consumer.Concurrency(1))
	require.ErrorIs(t, err, enough)
	stored, err := k.Records("copies", 3, 0)
	require.NoError(t, err)
	require.Len(t, stored, 2)
}
