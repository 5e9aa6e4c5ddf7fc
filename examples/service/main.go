// Command service takes orders over HTTP, sends them to Kafka, and ships them from there:
//
//	curl -d book localhost:8080/orders
//
// An order that gets 202 is in Kafka. One that gets 503, or no response, may be. /ready and /live are for probes.
package main

import (
	"context"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close() // closes the producer and the consumer too, after the server has stopped
	p, err := producer.New(cl)
	if err != nil {
		log.Fatal(err)
	}
	c, err := consumer.New(cl, consumer.Group("shipping"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	if err != nil {
		log.Fatal(err)
	}

	http.Handle("POST /orders", accept(p))
	http.Handle("GET /ready", ready(c))
	http.Handle("GET /live", live(c))
	srv := &http.Server{Addr: "localhost:8080"}
	go func() { // ends with Shutdown
		if err := srv.ListenAndServe(); err != http.ErrServerClosed {
			log.Print(err)
			stop()
		}
	}()
	log.Print("stopped: ", c.Run(ctx, ship))
	srv.Shutdown(context.Background())
}

// accept responds when the brokers have the order. Sends of many requests share their requests to Kafka.
func accept(p *producer.Producer) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		order, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 64<<10))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if _, err := p.Send(r.Context(), producer.Record{Topic: "orders", Value: order}); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusAccepted)
	}
}

func ship(_ context.Context, r consumer.Record) error {
	log.Printf("shipping %q", r.Value)
	return nil
}
