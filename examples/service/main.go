// Command service takes orders over HTTP, sends them to Kafka, and ships them from there:
//
//	curl -d book localhost:8088/orders
//
// It needs the topics orders and orders-dead.
// An order that gets 202 is in Kafka. One that gets 503, or no response, may be. /ready and /live are for probes.
package main

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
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
	cl, err := client.New(client.Seeds("localhost:9092"), client.CloseTimeout(4*time.Second))
	if err != nil {
		return err
	}
	p, err := producer.New(cl)
	if err != nil {
		return errors.Join(err, cl.Close())
	}
	c, err := consumer.New(cl, consumer.Group("shipping"), consumer.Topics("orders"))
	if err != nil {
		return errors.Join(err, cl.Close())
	}

	l, err := net.Listen("tcp", "localhost:8088")
	if err != nil {
		return errors.Join(err, cl.Close())
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	http.Handle("POST /orders", accept(p))
	http.Handle("GET /ready", ready(cl))
	http.Handle("GET /live", live(cl))
	err = serve(ctx, &http.Server{}, l, c)
	return errors.Join(err, cl.Close()) // last, because requests and handlers send until they end
}

// serve runs the server and the consumer until ctx ends, or one of them fails. They then stop side by side, so that a
// slow request cannot keep the consumer from committing and leaving its group.
func serve(ctx context.Context, srv *http.Server, l net.Listener, c *consumer.Consumer) error {
	const grace = 20 * time.Second
	ctx, stop := context.WithCancel(ctx)
	consumed, served := make(chan error, 1), make(chan error, 1)
	go func() { // ends with ctx
		defer stop()
		consumed <- c.Run(ctx, ship, consumer.GracePeriod(grace), consumer.DeadLetter("orders-dead"))
	}()
	go func() { // ends with Shutdown
		defer stop()
		served <- srv.Serve(l)
	}()

	<-ctx.Done()
	deadline, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	err := srv.Shutdown(deadline)
	if failure := <-served; failure != http.ErrServerClosed {
		err = errors.Join(err, failure)
	}
	return errors.Join(err, <-consumed)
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
