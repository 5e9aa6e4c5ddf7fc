package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// cl comes from client.New(client.Seeds("localhost:9092")).
func work(ctx context.Context, cl *client.Client) error {
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	if err != nil {
		return err
	}
	defer c.Close() // commits, and leaves the group
	return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		_, err := fmt.Printf("%s: %s\n", r.Key, r.Value)
		return err // nil: the record is done; an error: it is retried, and at last goes to orders-dead
	}, consumer.DeadLetter("orders-dead"), consumer.DeadLettersPerMinute(10), consumer.GracePeriod(20*time.Second))
}
