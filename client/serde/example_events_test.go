package serde_test

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
)

// brokerAndRegistry starts a broker and a registry for an example. A program has only serde.NewRegistry(serde.URL(...)).
func brokerAndRegistry() (cl *client.Client, schemas *serde.Registry, stop func()) {
	k := orPanic(fakebroker.New(fakebroker.Topic("orders", 1)))
	cl = orPanic(client.New(client.Cluster(k)))
	server := orPanic(registry.New(context.Background(), cl))
	schemas = orPanic(serde.NewRegistry(serde.URL("http://registry"), serde.Transport(server)))
	return cl, schemas, func() { server.Close(); cl.Close(); k.Close() }
}

// orPanic panics at an error, to keep the examples short.
func orPanic[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Each Protobuf message has a subject of its own. Google's messages stand in for those of your program.
func Example_protobufTypesInOneTopic() {
	ctx := context.Background()
	cl, schemas, stop := brokerAndRegistry()
	defer stop()
	p := orPanic(producer.New(cl))
	defer p.Close()
	c := orPanic(consumer.New(cl, consumer.Topics("orders"), consumer.UntilEnd()))
	defer c.Close()

	byType := serde.Subject(serde.TopicRecordNameStrategy)
	for _, event := range []proto.Message{wrapperspb.String("book"), &durationpb.Duration{Seconds: 90}} {
		events := orPanic(protoserde.New(schemas, event, byType))
		out := producer.NewTyped(p, "orders", producer.String, orPanic(events.Encoder(ctx, "orders")))
		orPanic(out.Send(ctx, "order-7", event))
	}

	all := orPanic(protoserde.New[proto.Message](schemas, nil, byType))
	for r, err := range c.Records(ctx) {
		orPanic(0, err)
		switch event := orPanic(all.Decode(r.Topic, r.Headers, r.Value)).(type) {
		case *wrapperspb.StringValue:
			fmt.Println("ordered:", event.Value)
		case *durationpb.Duration:
			fmt.Println("delayed:", event.AsDuration())
		}
	}
	fmt.Println(orPanic(schemas.Subjects(ctx)))
	// Output:
	// ordered: book
	// delayed: 1m30s
	// [orders-google.protobuf.Duration orders-google.protobuf.StringValue]
}

// The topic has one subject and one message, whose oneof has a field for each event. Google's Value is such a message.
func Example_protobufOneof() {
	_, schemas, stop := brokerAndRegistry()
	defer stop()

	events := orPanic(protoserde.New(schemas, &structpb.Value{}))
	encode := orPanic(events.Encoder(context.Background(), "orders"))
	for _, event := range []*structpb.Value{structpb.NewStringValue("book"), structpb.NewNumberValue(12.5)} {
		data, _, err := encode(nil, event)
		switch kind := orPanic(events.Decode("orders", nil, orPanic(data, err))).Kind.(type) {
		case *structpb.Value_StringValue:
			fmt.Println("ordered:", kind.StringValue)
		case *structpb.Value_NumberValue:
			fmt.Println("paid:", kind.NumberValue)
		}
	}
	// Output:
	// ordered: book
	// paid: 12.5
}
