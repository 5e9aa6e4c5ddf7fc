// Command otel shows one trace from an HTTP request through Kafka to the handler. It starts a broker itself, and prints the spans.
//
//	go run -C examples/otel .
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"

	"go.opentelemetry.io/otel"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func main() {
	spans := tracetest.NewSpanRecorder() // a service has sdktrace.WithBatcher and an exporter here
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)))
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
	printBelow(trace.SpanID{}, "", spans.Ended())
}

func run(ctx context.Context) error {
	k, err := fakebroker.New(fakebroker.Topic("orders", 1))
	if err != nil {
		return err
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		return err
	}
	defer cl.Close()

	p, err := producer.New(cl, otelkafka.Producer(cl))
	if err != nil {
		return err
	}
	shop := httptest.NewServer(takeOrders(p))
	defer shop.Close()
	resp, err := http.PostForm(shop.URL+"/orders", url.Values{"item": {"book"}})
	if err != nil {
		return err
	}
	resp.Body.Close()

	// This could be another program: all that it knows of the trace is in the headers of the record.
	c, err := consumer.New(cl, otelkafka.Consumer(cl), consumer.Group("billing"),
		consumer.Topics("orders"), consumer.UntilEnd())
	if err != nil {
		return err
	}
	return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		_, span := otel.Tracer("billing").Start(ctx, "write the bill")
		defer span.End()
		return nil
	})
}

func takeOrders(p *producer.Producer) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, span := otel.Tracer("shop").Start(r.Context(), "POST /orders", trace.WithSpanKind(trace.SpanKindServer)) // or use otelhttp
		defer span.End()
		if _, err := p.Send(ctx, producer.Record{Topic: "orders", Value: []byte(r.FormValue("item"))}); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}

func printBelow(parent trace.SpanID, indent string, all []sdktrace.ReadOnlySpan) {
	for _, span := range all {
		if span.Parent().SpanID() == parent {
			fmt.Printf("%s%s (%s)\n", indent, span.Name(), span.SpanKind())
			printBelow(span.SpanContext().SpanID(), indent+"  ", all)
		}
	}
}
