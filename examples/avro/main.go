// Command avro sends an order in Avro and reads it back. The schema is in a registry, and the record has only its id, as Confluent's
// serialisers write it. Start "ottla dev", and then: go run -C examples/avro .
package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

const topic = "avro-orders"
const orderText = `{"type": "record", "name": "Order", "fields": [
	{"name": "item", "type": "string"}, {"name": "cents", "type": "long"}, {"name": "currency", "type": "string", "default": "EUR"}]}`

var orderSchema = avro.MustParse(orderText)

type order struct {
	Item     string `avro:"item"`
	Cents    int64  `avro:"cents"`
	Currency string `avro:"currency"`
}

func main() {
	seeds, url := cmp.Or(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), "localhost:9092"), cmp.Or(os.Getenv("SCHEMA_REGISTRY_URL"), "http://localhost:8081")
	if err := run(context.Background(), client.Seeds(seeds), url, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, cluster client.Option, url string, out io.Writer) error {
	registry, err := sr.NewClient(sr.URLs(url))
	if err != nil {
		return err
	}
	cl, err := client.New(cluster)
	if err != nil {
		return err
	}
	defer cl.Close()
	if err := send(ctx, cl, registry, order{"book", 1999, "USD"}); err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.Topics(topic), consumer.From(consumer.Earliest), consumer.UntilEnd())
	if err != nil {
		return err
	}
	d := decoder{registry, map[int]*avro.Schema{}}
	for r, err := range c.Records(ctx) {
		if err != nil {
			return err
		}
		o, err := d.decode(ctx, r.Value)
		if err != nil {
			return fmt.Errorf("offset %d: %w", r.Offset, err)
		}
		fmt.Fprintf(out, "%+v\n", o)
	}
	return nil
}

func send(ctx context.Context, cl *client.Client, registry *sr.Client, o order) error {
	registered, err := registry.CreateSchema(ctx, topic+"-value", sr.Schema{Schema: orderText}) // refused if it cannot read older orders
	if err != nil {
		return err
	}
	var serde sr.Serde
	serde.Register(registered.ID, order{}, sr.EncodeFn(func(v any) ([]byte, error) { return orderSchema.Encode(v) }))
	value, err := serde.Encode(o)
	if err != nil {
		return err
	}
	p, err := producer.New(cl)
	if err != nil {
		return err
	}
	defer p.Close()
	_, err = p.Send(ctx, producer.Record{Topic: topic, Value: value})
	return err
}

// decoder reads orders of any version. It asks the registry once for each schema.
type decoder struct {
	registry *sr.Client
	byID     map[int]*avro.Schema
}

func (d decoder) decode(ctx context.Context, value []byte) (o order, err error) {
	id, value, err := new(sr.ConfluentHeader).DecodeID(value)
	if err != nil {
		return o, err
	}
	if d.byID[id] == nil {
		text, err := d.registry.SchemaTextByID(ctx, id)
		if err != nil {
			return o, err
		}
		written, err := avro.Parse(text)
		if err != nil {
			return o, err
		}
		if d.byID[id], err = avro.Resolve(written, orderSchema); err != nil {
			return o, err
		}
	}
	_, err = d.byID[id].Decode(value, &o)
	return o, err
}
