//go:build explore || examples

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestGoodOrdersAreWrittenOnceAndBadOnesAreDeadLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 3), fakebroker.Topic("orders-dead", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		values := []string{"no JSON", `{"cents":-1}`}
		for range 600 {
			values = append(values, `{"item":"book","cents":1}`)
		}
		for i, v := range values {
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Key: fmt.Append(nil, i), Value: []byte(v)}, nil))
		}
		require.NoError(t, p.Close())

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		cents := 0
		c, err := consumer.New(cl, consumer.Group("warehouse"), consumer.Topics("orders"))
		require.NoError(t, err)
		err = sink(ctx, c, func(_ context.Context, batch []Row) error {
			if slices.ContainsFunc(batch, func(r Row) bool { return r.Value.Cents < 0 }) {
				return errors.New("a check constraint is violated")
			}
			for _, r := range batch {
				cents += r.Value.Cents
			}
			return nil
		})
		require.NoError(t, err)
		require.Equal(t, 600, cents)
		dead, err := k.Records("orders-dead", 0, 0)
		require.NoError(t, err)
		require.Len(t, dead, 2)
	})
}

func TestAnOutageWithPlainErrorsCostsFewOrders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 3), fakebroker.Topic("orders-dead", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		for i := range 5000 {
			order := producer.Record{Topic: "orders", Key: fmt.Append(nil, i), Value: []byte("{}")}
			require.NoError(t, p.Submit(t.Context(), order, nil))
		}
		require.NoError(t, p.Close())

		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		up, rows := time.Now().Add(2*time.Minute), 0
		c, err := consumer.New(cl, consumer.Group("warehouse"), consumer.Topics("orders"))
		require.NoError(t, err)
		err = sink(ctx, c, func(_ context.Context, batch []Row) error {
			if time.Now().Before(up) {
				return errors.New("connection refused")
			}
			rows += len(batch)
			return nil
		})
		require.NoError(t, err)
		dead, err := k.Records("orders-dead", 0, 0)
		require.NoError(t, err)
		require.LessOrEqual(t, len(dead), 2*10, "ten for each minute")
		require.Equal(t, 5000-len(dead), rows)
	})
}
