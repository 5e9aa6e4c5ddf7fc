//go:build examples

package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
)

// An order is done when a read_committed consumer gets its result. So each process also runs such a consumer.
// The figure "repeated" of a day counts what that consumer reads again; a second result fails the day.
func TestEachOrderIsPricedOnceOnBadDays(t *testing.T) {
	newOrder := func(id string) producer.Record {
		return producer.Record{Topic: "orders", Value: fmt.Appendf(nil, `{"ID":%q,"Item":"book","Count":2}`, id)}
	}
	var pods atomic.Int64
	var places sync.Map // outlives each process
	harness.EveryDay(t, newOrder, func(ctx context.Context, k client.ClusterSource, done func(id string)) error {
		cl, err := client.New(client.Cluster(k))
		if err != nil {
			return err
		}
		defer cl.Close()

		var auditor sync.WaitGroup
		defer auditor.Wait()
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		auditor.Go(func() {
			defer stop()
			err := audit(ctx, t, cl, &places, done)
			t.Log("the audit ends:", err)
		})
		return enrich(ctx, cl, fmt.Sprint(pods.Add(1)), fakeQuotes(k, standIn))
	}, fakebroker.Topic("priced-orders", 3), fakebroker.Topic("orders-dead", 1))
}

// audit fails the test at a dead letter, a wrong price, or a second result of an order. It may read one result twice,
// so places has the partition and offset of each order's result.
func audit(ctx context.Context, t *testing.T, cl *client.Client, places *sync.Map, done func(id string)) error {
	c, err := consumer.New(cl, consumer.Group("audit"), consumer.Topics("priced-orders", "orders-dead"),
		consumer.MaxWait(5*time.Second))
	if err != nil {
		return err
	}
	defer c.Close()
	results := consumer.NewTyped(c, consumer.Bytes, consumer.JSON[pricedOrder])
	return results.Run(ctx, func(_ context.Context, r consumer.TypedRecord[[]byte, pricedOrder]) error {
		place := fmt.Sprint(r.Raw.TopicPartition(), "@", r.Raw.Offset)
		if r.Raw.Topic != "priced-orders" || r.Value.Cents != 2500 {
			t.Errorf("%s has %+v", place, r.Value)
		}
		if first, _ := places.LoadOrStore(r.Value.ID, place); first != place {
			t.Errorf("order %s has two results: %s and %s", r.Value.ID, first, place)
		}
		done(r.Value.ID)
		return nil
	})
}
