// Command avro sends an order in Avro and reads it back. The schema is in a registry, and the record has only its id,
// as Confluent's serializers write it. Start "ottla dev", and then: go run ./examples/avro
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

const topic = "avro-orders"
const orderSchema = `{"type": "record", "name": "Order", "fields": [
	{"name": "item", "type": "string"}, {"name": "cents", "type": "long"}, {"name": "currency", "type": "string", "default": "EUR"}]}`

type order struct {
	Item     string `avro:"item"`
	Cents    int64  `avro:"cents"`
	Currency string `avro:"currency"`
}

func sendAndRead(ctx context.Context, p *producer.Producer, c *consumer.Consumer, registry *serde.Registry, out io.Writer) error {
	orders, err := avroserde.New[order](registry, orderSchema)
	if err != nil {
		return err
	}
	encode, err := orders.Encoder(ctx, topic) // registers the schema, which must be able to read older orders
	if err != nil {
		return err
	}
	if _, err := producer.NewTyped(p, topic, producer.String, encode).Send(ctx, "ann", order{"book", 1999, "USD"}); err != nil {
		return err
	}
	return consumer.NewTyped(c, consumer.String, orders.Decode).Run(ctx, func(_ context.Context, r consumer.TypedRecord[string, order]) error {
		_, err := fmt.Fprintf(out, "%+v\n", r.Value) // an order of an older version has the default currency
		return err
	})
}

func main() {
	seeds, url := cmp.Or(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), "localhost:9092"), cmp.Or(os.Getenv("SCHEMA_REGISTRY_URL"), "http://localhost:8081")
	if err := run(context.Background(), client.Seeds(seeds), url, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, cluster client.Option, url string, out io.Writer) error {
	registry, err := serde.NewRegistry(serde.URL(url))
	if err != nil {
		return err
	}
	defer registry.Close()
	cl, err := client.New(cluster)
	if err != nil {
		return err
	}
	defer cl.Close()
	p, err := producer.New(cl)
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.Group("avro-example"), consumer.Topics(topic), consumer.UntilEnd())
	if err != nil {
		return err
	}
	return errors.Join(sendAndRead(ctx, p, c, registry, out), c.Close(), p.Close())
}
