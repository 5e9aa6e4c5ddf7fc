package pebblestore_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/pebblestore"
)

func Example() {
	k, err := fakebroker.New(fakebroker.Topic("visits", 1), fakebroker.Topic("paths", 1))
	check(err)
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	check(err)
	defer cl.Close()
	dir, err := os.MkdirTemp("", "state") // a service uses a directory that survives restarts
	check(err)
	defer os.RemoveAll(dir)

	store, err := pebblestore.Open(dir, pebblestore.Memory(64<<20))
	check(err)
	defer store.Close() // after Run has returned

	app := stream.New("visits", stream.OnDisk(store))
	visits := stream.From[string, string](app, "visits")
	stream.Fold(visits, "paths", func(path, page string) string { return path + "/" + page }).Changes().To("paths")

	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		visit(ctx, cl, "home", "shop")
	}()
	fmt.Println(app.Run(ctx, cl))
	// Output:
	// ann /home
	// ann /home/shop
	// context canceled
}

// visit sends each page, and prints its result.
func visit(ctx context.Context, cl *client.Client, pages ...string) {
	p, err := producer.New(cl)
	check(err)
	defer p.Close()
	c, err := consumer.New(cl, consumer.Topics("paths"), consumer.From(consumer.Earliest))
	check(err)
	defer c.Close()
	for _, page := range pages {
		_, err := p.Send(ctx, producer.Record{Topic: "visits", Key: []byte("ann"), Value: []byte(page)})
		check(err)
		results, err := c.Poll(ctx, 1)
		check(err)
		fmt.Printf("%s %s\n", results[0].Key, results[0].Value)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
