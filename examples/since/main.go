// Command since prints what happened in some topics within the last hour, and stops at their end.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

func main() {
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	hourAgo := time.Now().Add(-time.Hour)
	c, err := consumer.New(cl, consumer.Topics("orders", "payments"), consumer.From(consumer.At(hourAgo)), consumer.UntilEnd())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	incomplete := false
	for r, err := range c.Records(context.Background()) {
		if err != nil {
			log.Print(err) // after an error of one partition, the loop goes on with the others
			incomplete = true
			continue
		}
		fmt.Println(r.Timestamp.Format(time.TimeOnly), r.Topic, string(r.Value))
	}
	if incomplete {
		log.Fatal("some records may be missing")
	}
}
