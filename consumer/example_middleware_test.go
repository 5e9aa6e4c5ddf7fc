package consumer_test

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func ExampleUse() {
	k, _ := fakebroker.New(fakebroker.Topic("orders", 1))
	defer k.Close()
	cl, _ := client.New(client.Cluster(k))
	defer cl.Close()
	p, _ := producer.New(cl)
	p.Send(context.Background(), producer.Record{Topic: "orders", Value: []byte("book")})

	say := func(name string) consumer.Middleware {
		return func(next consumer.Handler) consumer.Handler {
			return func(ctx context.Context, r consumer.Record) error {
				fmt.Println(name, "begins")
				defer fmt.Println(name, "ends")
				return next(ctx, r)
			}
		}
	}
	c, _ := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.UntilEnd(),
		consumer.Use(say("outer"), say("inner")),
		consumer.OnCommit(func(e consumer.CommitEvent) {
			if next := e.Offsets[consumer.TopicPartition{Topic: "orders"}].At; next > 0 {
				fmt.Println("committed", next, e.Err)
			}
		}))
	defer c.Close()
	c.Run(context.Background(), func(_ context.Context, r consumer.Record) error {
		fmt.Println(string(r.Value))
		return nil
	})
	// Output:
	// outer begins
	// inner begins
	// book
	// inner ends
	// outer ends
	// committed 1 <nil>
}
