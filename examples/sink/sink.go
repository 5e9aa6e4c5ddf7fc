package main

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

// Order is the value of a record, in JSON.
type Order struct {
	Item  string `json:"item"`
	Cents int    `json:"cents"`
}

// Row is an order with its key, partition and offset.
type Row = consumer.TypedRecord[string, Order]

// sink retries a batch that insert fails on. An order that is no JSON, or that insert keeps refusing, goes to the dead letters.
func sink(ctx context.Context, c *consumer.Consumer, insert func(context.Context, []Row) error) error {
	orders := consumer.NewTyped(c, consumer.String, consumer.JSON[Order])
	return orders.RunBatches(ctx, insert, consumer.GracePeriod(20*time.Second),
		consumer.BatchRecords(500), consumer.BatchWait(time.Second), consumer.DeadLetter("orders-dead"))
}
