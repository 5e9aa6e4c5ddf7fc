// Command setup makes sure that a service's topics are there, as it wants them. Run it as often as you like.
package main

import (
	"context"
	"fmt"
	"log"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
)

func main() {
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	rows, err := admin.New(cl).EnsureTopics(context.Background(), []admin.NewTopic{
		{Name: "orders", Partitions: 6, Configs: map[string]string{"retention.ms": "604800000"}},
		{Name: "customers", Partitions: 6, Configs: map[string]string{"cleanup.policy": "compact"}},
	})
	for _, row := range rows {
		fmt.Println(row)
	}
	if err != nil {
		log.Fatal(err)
	}
}
