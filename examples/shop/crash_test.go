//go:build explore || examples

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

type revenue = stream.Windowed[int64]

// withOrders starts a broker with six orders, of which three are paid. They are three hours old, so
// their timers and their window are due at once.
func withOrders(t *testing.T) *fakebroker.Cluster {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 2), fakebroker.Topic("customers", 2), fakebroker.Topic("revenue", 1),
		fakebroker.Topic("reminders", 1), fakebroker.Topic("shop-dead", 1))
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	at := time.Now().Add(-3 * time.Hour)
	send := func(topic, key string, value any) {
		data, err := json.Marshal(value)
		require.NoError(t, err)
		_, err = p.Send(t.Context(), producer.Record{Topic: topic, Key: []byte(key), Value: data, Timestamp: at})
		require.NoError(t, err)
	}
	for i := range 6 {
		send("customers", fmt.Sprint("c", i), Customer{Country: "NZ"})
		send("orders", fmt.Sprint("c", i), Order{ID: fmt.Sprint(i), Cents: 100, Paid: i%2 == 0})
	}
	return k
}

func connect(k *fakebroker.Cluster) (*client.Client, error) {
	return client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
}

func runShop(ctx context.Context, k *fakebroker.Cluster) error {
	cl, err := connect(k)
	if err != nil {
		return err
	}
	defer cl.Close()
	return shop().Run(ctx, cl)
}

// Each unpaid order gets one reminder, wherever the shop or the broker crashes.
func TestEveryCrash(t *testing.T) {
	unpaid := func(r consumer.Record) []string {
		var o Order
		if json.Unmarshal(r.Value, &o) != nil || o.Paid {
			return nil
		}
		return []string{string(r.Value)}
	}
	harness.EveryCrash(t, withOrders(t), runShop, "orders", "reminders",
		harness.Group("shop"), harness.Expect(unpaid), harness.AnyOrder(), harness.AwaitOutput(),
		harness.Points(wiretest.Amount(t, 4)))
}

// The revenue is right, whatever requests and responses get lost.
func TestRandomFaults(t *testing.T) {
	runs := wiretest.Amount(t, 3)
	harness.RandomFaults(t, withOrders(t), runs, func(ctx context.Context, k *fakebroker.Cluster) error {
		ctx, stop := context.WithCancel(ctx)
		ended := make(chan struct{})
		defer func() { stop(); <-ended }()
		go func() { // ends with ctx
			defer close(ended)
			for ; ctx.Err() == nil; time.Sleep(time.Second) { // as a supervisor would
				_ = runShop(ctx, k)
			}
		}()
		sum, err := firstRevenue(ctx, k)
		if err == nil && sum.Value != 300 {
			err = fmt.Errorf("the revenue is %d instead of 300", sum.Value)
		}
		return err
	})
}

func firstRevenue(ctx context.Context, k *fakebroker.Cluster) (sum revenue, err error) {
	cl, err := connect(k)
	if err != nil {
		return sum, err
	}
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Topics("revenue"), consumer.From(consumer.Earliest))
	if err != nil {
		return sum, err
	}
	records, err := c.Poll(ctx, 1)
	if err == nil {
		err = json.Unmarshal(records[0].Value, &sum)
	}
	return sum, err
}
