package consumer_test

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func ExampleRemoveFormerMembers() {
	ctx := context.Background()
	k, _ := fakebroker.New(fakebroker.Topic("orders", 1))
	defer k.Close()

	for _, process := range []string{"the first process", "its restart"} {
		cl, _ := client.New(client.Cluster(k), client.ClientID("billing-x2x5q")) // the name of the pod
		p, _ := producer.New(cl)
		p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book")})

		c, _ := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.RemoveFormerMembers())
		records, _ := c.Poll(ctx, 1) // without the option, the restart would wait for 45 s
		fmt.Println(process, "reads", string(records[0].Value))
		c.Abandon() // as in a crash
		cl.Close()
	}
	// Output:
	// the first process reads book
	// its restart reads book
}
