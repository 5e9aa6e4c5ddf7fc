// Command service takes orders over HTTP, sends them to Kafka, and ships them from there:
//
//	curl -d book localhost:8080/orders
//
// It needs the topics orders and orders-dead.
// An order that gets 202 is in Kafka. One that gets 503, or no response, may be. /ready and /live are for probes.
package main

import (
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

// run serves until an error, Ctrl-C or SIGTERM. After a signal, the running requests and handlers finish.
func run() error {
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		return err
	}
	p, err := producer.New(cl)
	if err != nil {
		return errors.Join(err, cl.Close())
	}
	c, err := consumer.New(cl, consumer.Group("shipping"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	if err != nil {
		return errors.Join(err, cl.Close())
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	http.Handle("POST /orders", accept(p))
	http.Handle("GET /ready", ready(c))
	http.Handle("GET /live", live(c))
	srv := &http.Server{Addr: "localhost:8080"}
	served := make(chan error, 1)
	go func() { // ends with Shutdown
		defer stop()
		served <- ignore(http.ErrServerClosed, srv.ListenAndServe())
	}()

	closed := make(chan error, 1)
	context.AfterFunc(ctx, func() { closed <- shutDown(srv, c, cl) })

	err = c.Run(context.WithoutCancel(ctx), ship, consumer.DeadLetter("orders-dead"), consumer.DeadLettersPerMinute(10))
	stop() // also shuts down after an error
	return errors.Join(ignore(consumer.ErrClosed, err), <-served, <-closed)
}

// shutDown stops the server first, because its requests still send. It gets only a part of the time, so that a slow
// request cannot keep the consumer from committing and leaving its group.
func shutDown(srv *http.Server, c *consumer.Consumer, cl *client.Client) error {
	deadline, cancel := context.WithTimeout(context.Background(), 25*time.Second)
	defer cancel()
	requests, cancel := context.WithTimeout(deadline, 10*time.Second)
	defer cancel()

	err := srv.Shutdown(requests)
	return errors.Join(err, c.Shutdown(deadline), cl.Shutdown(deadline))
}

// ignore returns err, unless it is the expected one.
func ignore(expected, err error) error {
	if errors.Is(err, expected) {
		return nil
	}
	return err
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
