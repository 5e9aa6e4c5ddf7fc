// Command produce sends one record to a Kafka broker on this machine.
package main

import (
	"context"
	"fmt"
	"log"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

func main() {
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	p, err := producer.New(cl)
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close() // flushes the buffer
	ack, err := p.Send(context.Background(), producer.Record{Topic: "orders", Key: []byte("1"), Value: []byte("book")})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("partition %d, offset %d\n", ack.Partition, ack.Offset)
}
