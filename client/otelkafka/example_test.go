package otelkafka_test

import (
	"context"
	"fmt"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func Example() {
	k, _ := fakebroker.New(fakebroker.Topic("orders", 1))
	defer k.Close()
	cl, _ := client.New(client.Cluster(k))
	defer cl.Close()
	traces := sdktrace.NewTracerProvider()

	p, _ := producer.New(cl, otelkafka.Producer(cl, otelkafka.TracerProvider(traces)))
	ctx, checkout := traces.Tracer("shop").Start(context.Background(), "checkout")
	p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book")})
	checkout.End()

	c, _ := consumer.New(cl, otelkafka.Consumer(cl, otelkafka.TracerProvider(traces)),
		consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd())
	c.Run(context.Background(), func(ctx context.Context, r consumer.Record) error {
		fmt.Println("in the trace of the checkout:", trace.SpanContextFromContext(ctx).TraceID() == checkout.SpanContext().TraceID())
		return nil
	})
	// Output: in the trace of the checkout: true
}
