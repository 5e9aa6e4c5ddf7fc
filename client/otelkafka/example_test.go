package otelkafka_test

import (
	"context"
	"fmt"

	"go.opentelemetry.io/otel/attribute"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/client/seam"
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
		consumer.Group("billing"), consumer.Topics("orders"), consumer.UntilEnd())
	c.Run(context.Background(), func(ctx context.Context, r consumer.Record) error {
		fmt.Println("in the trace of the checkout:", trace.SpanContextFromContext(ctx).TraceID() == checkout.SpanContext().TraceID())
		return nil
	})
	// Output: in the trace of the checkout: true
}

func ExampleExtract() {
	sent := []byte("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	batch := []consumer.Record{{Headers: consumer.Headers{{Key: "traceparent", Value: sent}}}, {}}

	ctx, write := sdktrace.NewTracerProvider().Tracer("sink").Start(context.Background(), "write")
	defer write.End()
	for _, r := range batch {
		link := trace.LinkFromContext(otelkafka.Extract(ctx, r))
		write.AddLink(link)
		fmt.Println(link.SpanContext.IsValid(), link.SpanContext.SpanID())
	}
	// Output:
	// true 00f067aa0ba902b7
	// false 0000000000000000
}

func ExampleStreams() {
	k, _ := fakebroker.New()
	defer k.Close()
	cl, _ := client.New(client.Cluster(k))
	defer cl.Close()
	reader := sdkmetric.NewManualReader()

	streams, _ := otelkafka.Streams(cl, otelkafka.MeterProvider(sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader))))
	defer streams.Unregister()

	seam.MeterOf(cl).TasksFrom(func() []seam.StreamTask { // stands in for app.Run(ctx, cl)
		return []seam.StreamTask{{Application: "shop", Task: 2, Lag: 40, Dropped: 1, Rows: 300, Bytes: 9000}}
	})
	var collected metricdata.ResourceMetrics
	reader.Collect(context.Background(), &collected)
	for _, m := range collected.ScopeMetrics[0].Metrics {
		switch data := m.Data.(type) {
		case metricdata.Gauge[int64]:
			fmt.Println(m.Name, data.DataPoints[0].Value)
		case metricdata.Sum[int64]:
			fmt.Println(m.Name, data.DataPoints[0].Value, attributes(data.DataPoints[0].Attributes.ToSlice()))
		}
	}
	// Output:
	// kafka.stream.lag 40
	// kafka.stream.restore.lag 0
	// kafka.stream.state.rows 300
	// kafka.stream.state.size 9000
	// kafka.stream.dropped.records 1 [kafka.stream.application=shop kafka.stream.task=2]
	// kafka.stream.out_of_order.records 0 [kafka.stream.application=shop kafka.stream.task=2]
}

func ExampleMetrics() {
	k, _ := fakebroker.New(fakebroker.Topic("orders", 1))
	defer k.Close()
	cl, _ := client.New(client.Cluster(k), client.ClientID("shop"))
	defer cl.Close()
	reader := sdkmetric.NewManualReader()

	metrics, _ := otelkafka.Metrics(cl, otelkafka.MeterProvider(sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader))))
	defer metrics.Unregister()

	p, _ := producer.New(cl)
	p.Send(context.Background(), producer.Record{Topic: "orders", Value: []byte("book")})
	p.Close()
	var collected metricdata.ResourceMetrics
	reader.Collect(context.Background(), &collected)
	first := collected.ScopeMetrics[0].Metrics[0]
	point := first.Data.(metricdata.Sum[float64]).DataPoints[0]
	fmt.Println(first.Name, point.Value, attributes(point.Attributes.ToSlice()))
	// Output: kafka.client.sent.records 1 [messaging.client.id=shop messaging.destination.name=orders]
}

// attributes formats each attribute as key=value.
func attributes(list []attribute.KeyValue) (all []string) {
	for _, a := range list {
		all = append(all, fmt.Sprintf("%s=%v", a.Key, a.Value.AsInterface()))
	}
	return all
}
