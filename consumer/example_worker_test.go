package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// A worker with a dead-letter topic and a graceful shutdown.
func Example() {
	// A real program connects with client.Seeds instead of starting a broker.
	k, err := fakebroker.New(fakebroker.Topic("orders", 1), fakebroker.Topic("orders-dead", 1))
	if err != nil {
		log.Fatal(err)
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		log.Fatal(err)
	}

	// A real program gets this context from signal.NotifyContext.
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	p, err := producer.New(cl)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := p.Send(ctx, producer.Record{Topic: "orders", Key: []byte("ann"), Value: []byte("book")}); err != nil {
		log.Fatal(err)
	}

	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"),
		consumer.HandlerTimeout(10*time.Second))
	if err != nil {
		log.Fatal(err)
	}
	err = c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		fmt.Printf("%s: %s\n", r.Key, r.Value)
		stop()     // ends the example after one record
		return nil // the record is done; after an error, it would be retried
	}, consumer.DeadLetter("orders-dead"), consumer.GracePeriod(20*time.Second))
	if err := errors.Join(err, cl.Close()); err != nil {
		log.Fatal(err)
	}
	// Output: ann: book
}
