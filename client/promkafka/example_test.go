package promkafka_test

import (
	"context"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/promkafka"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func Example() {
	k, _ := fakebroker.New(fakebroker.Topic("orders", 1))
	defer k.Close()
	requests := promkafka.NewRequests()
	cl, _ := client.New(client.Cluster(k), client.Observe(requests))
	defer cl.Close()
	metrics := prometheus.NewRegistry() // serve it with promhttp.HandlerFor
	metrics.MustRegister(promkafka.NewCollector(cl), requests)

	p, _ := producer.New(cl)
	p.Send(context.Background(), producer.Record{Topic: "orders", Value: []byte("book")})
	p.Close()
	families, _ := metrics.Gather()
	for _, f := range families {
		if f.GetName() == "kafka_client_produce_records_total" {
			fmt.Println(f.GetHelp(), f.Metric[0].Counter.GetValue())
		}
	}
	// Output: Acknowledged records. 1
}
