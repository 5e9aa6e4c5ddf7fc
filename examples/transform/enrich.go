package main

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

type order struct {
	ID, Item string
	Count    int64
}

type pricedOrder struct {
	order
	Cents int64
}

// concurrency is how many calls the API gets at a time, at most.
const concurrency = 32

// enrich is one instance of the service. Each running instance needs its own name, or the newer one fences the older.
func enrich(ctx context.Context, cl *client.Client, instance string, api quotes) error {
	s, err := txn.New(ctx, cl, "pricing-"+instance)
	if err != nil {
		return err
	}
	defer s.Close()
	c, err := consumer.New(cl, consumer.Group("pricing"), consumer.Topics("orders"),
		consumer.HandlerTimeout(10*time.Second), consumer.RecoverPanics())
	if err != nil {
		return err
	}
	defer c.Close()

	orders := consumer.NewTyped(c, consumer.Bytes, consumer.JSON[order]) // invalid JSON is a dead letter at once
	priced := producer.NewTyped(nil, "priced-orders", producer.Bytes, producer.JSON[pricedOrder])
	handle := func(ctx context.Context, r consumer.TypedRecord[[]byte, order]) ([]producer.Record, error) {
		cents, err := api.price(ctx, r.Value)
		if err != nil {
			return nil, err
		}
		out, err := priced.Record(r.Key, pricedOrder{r.Value, cents})
		return []producer.Record{out}, err
	}
	return txn.TransformTyped(ctx, s, orders, handle, consumer.Concurrency(concurrency),
		consumer.GracePeriod(20*time.Second), consumer.DeadLetter("orders-dead"))
}
