package consumer_test

import (
	"context"
	"fmt"
	"log"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func ExampleNewTable() {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.Topic("prices", 3))
	if err != nil {
		log.Fatal(err)
	}
	defer k.Close()
	cl, _ := client.New(client.Cluster(k))
	defer cl.Close()
	p, _ := producer.New(cl)
	p.Send(ctx, producer.Record{Topic: "prices", Key: []byte("book"), Value: []byte("12")})

	prices, err := consumer.NewTable(ctx, cl, "prices", consumer.String, consumer.JSON[int])
	if err != nil {
		log.Fatal(err)
	}
	defer prices.Close()
	fmt.Println(prices.Get("book"))

	p.Send(ctx, producer.Record{Topic: "prices", Key: []byte("book")}) // a tombstone
	if err := prices.CaughtUp(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println(prices.Get("book"))
	// Output:
	// 12 true
	// 0 false
}
