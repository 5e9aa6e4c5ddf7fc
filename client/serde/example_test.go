package serde_test

import (
	"context"
	"fmt"
	"log"
	"net/http"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/client/serde/jsonserde"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
)

// inMemory starts a broker and a registry for an example. A program has only serde.NewRegistry(serde.URL(...)).
func inMemory() (cl *client.Client, schemas *serde.Registry, stop func()) {
	k := must(fakebroker.New(fakebroker.Topic("orders", 1)))
	cl = must(client.New(client.Cluster(k)))
	server := must(registry.New(context.Background(), cl))
	schemas = must(serde.NewRegistry(serde.URL("http://registry"), serde.Transport(server)))
	return cl, schemas, func() { server.Close(); cl.Close(); k.Close() }
}

// must panics at an error, to keep the examples short.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func Example() {
	ctx := context.Background()
	cl, schemas, stop := inMemory()
	defer stop()
	p := must(producer.New(cl))
	c := must(consumer.New(cl, consumer.Topics("orders"), consumer.UntilEnd()))

	type Order struct {
		Item string `avro:"item"`
	}
	orders, err := avroserde.New[Order](schemas, `{"type": "record", "name": "Order", "fields": [{"name": "item", "type": "string"}]}`)
	if err != nil {
		log.Fatal(err)
	}
	encode, err := orders.Encoder(ctx, "orders")
	if err != nil {
		log.Fatal(err)
	}
	if _, err := producer.NewTyped(p, "orders", producer.String, encode).Send(ctx, "ann", Order{"book"}); err != nil {
		log.Fatal(err)
	}
	for r, err := range consumer.NewTyped(c, consumer.String, orders.Decode).Records(ctx) {
		fmt.Printf("%s %+v %q %v\n", r.Key, r.Value, r.Raw.Value, err)
	}
	// Output: ann {Item:book} "\x00\x00\x00\x00\x01\bbook" <nil>
}

func Example_protobuf() {
	_, schemas, stop := inMemory()
	defer stop()

	delays := must(protoserde.New(schemas, &durationpb.Duration{})) // any generated message
	encode := must(delays.Encoder(context.Background(), "delays"))
	data, _, _ := encode(nil, &durationpb.Duration{Seconds: 90})
	delay, err := delays.Decode("delays", nil, data)
	fmt.Println(delay.AsDuration(), err)
	// Output: 1m30s <nil>
}

func Example_jsonSchema() {
	_, schemas, stop := inMemory()
	defer stop()

	type Payment struct {
		Cents int `json:"cents"`
	}
	payments := must(jsonserde.New[Payment](schemas, `{"properties": {"cents": {"type": "integer", "minimum": 1}}}`))
	encode := must(payments.Encoder(context.Background(), "payments"))
	_, _, err := encode(nil, Payment{Cents: 0})
	fmt.Println(err)
	// Output: the value does not fit the schema of payments-value: the JSON at /cents violates the keyword "minimum"
}

func ExampleSerde_HeaderSender() {
	ctx := context.Background()
	cl, schemas, stop := inMemory()
	defer stop()
	p := must(producer.New(cl))

	items := must(jsonserde.New[[]string](schemas, `{"type": "array"}`))
	out := producer.NewTyped(items.HeaderSender(p), "orders", producer.String, must(items.Encoder(ctx, "orders")))
	must(out.Send(ctx, "ann", []string{"book"}))

	for r := range must(consumer.New(cl, consumer.Topics("orders"), consumer.UntilEnd())).Records(ctx) {
		fmt.Printf("%s %s\n", r.Headers[0].Key, r.Value)
	}
	// Output: __value_schema_id ["book"]
}

// A topic with several types needs a subject for each, and a decoder that chooses.
func ExampleSerde_RecordName() {
	_, schemas, stop := inMemory()
	defer stop()

	type Paid struct{}
	type Shipped struct{}
	byRecord := serde.Subject(serde.TopicRecordNameStrategy)
	paid := must(avroserde.New[Paid](schemas, `{"type": "record", "name": "Paid", "fields": []}`, byRecord))
	shipped := must(avroserde.New[Shipped](schemas, `{"type": "record", "name": "Shipped", "fields": []}`, byRecord))
	var decode consumer.Decoder[any] = func(topic string, headers consumer.Headers, data []byte) (any, error) {
		name, err := paid.RecordName(topic, headers, data)
		if err != nil {
			return nil, err
		}
		if name == "Shipped" {
			return shipped.Decode(topic, headers, data)
		}
		return paid.Decode(topic, headers, data)
	}

	data, _, _ := must(shipped.Encoder(context.Background(), "orders"))(nil, Shipped{})
	fmt.Printf("%T\n", must(decode("orders", nil, data)))
	// Output: serde_test.Shipped
}

func ExampleRegistry() {
	ctx := context.Background()
	_, schemas, stop := inMemory()
	defer stop()

	first := must(schemas.Register(ctx, "counts-value", serde.Schema{Type: serde.Avro, Text: `"int"`}))
	fmt.Println("id", first.ID, "version", first.Version)
	fmt.Println(len(must(schemas.Check(ctx, "counts-value", serde.Schema{Text: `"long"`}))), "reasons against long")
	fmt.Println(schemas.Request(ctx, http.MethodPut, "/config/counts-value", map[string]string{"compatibility": "FULL"}, nil))
	fmt.Println(len(must(schemas.Check(ctx, "counts-value", serde.Schema{Text: `"long"`}))) > 0)
	// Output:
	// id 1 version 1
	// 0 reasons against long
	// <nil>
	// true
}

func ExampleProperties() {
	_, err := serde.NewRegistry(serde.Properties(map[string]string{ // from client.ReadProperties
		"bootstrap.servers":     "broker.example.com:9092",
		"schema.registry.url":   "https://registry.example.com",
		"basic.auth.user.info":  "KEY:SECRET",
		"auto.register.schemas": "no",
	}))
	fmt.Println(err)
	// Output: auto.register.schemas=no: must be true or false
}
