// Command worker is a complete consumer for production. To the README's worker, it adds what keeps a service
// available: time limits, recovery from panics, and readiness and liveness probes.
//
//	ottla dev --topic orders:6 --topic orders-dead
//	go run ./examples/worker
//	curl localhost:8090/ready
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	go func() { log.Fatal(http.ListenAndServe("localhost:8090", nil)) }() // in a pod: ":8090"
	if err := work(ctx, client.Seeds("localhost:9092"), http.DefaultServeMux, bill); err != nil {
		log.Fatal(err)
	}
}

func work(ctx context.Context, kafka client.Option, mux *http.ServeMux, handle consumer.Handler) error {
	cl, err := client.New(kafka, client.CloseTimeout(4*time.Second))
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"),
		consumer.HandlerTimeout(10*time.Second), consumer.RecoverPanics())
	if err != nil {
		return errors.Join(err, cl.Close())
	}
	mux.HandleFunc("GET /ready", func(w http.ResponseWriter, r *http.Request) {
		if err := cl.Ready(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /live", func(w http.ResponseWriter, _ *http.Request) {
		if err := cl.Live(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	err = c.Run(ctx, handle, consumer.GracePeriod(20*time.Second), consumer.DeadLetter("orders-dead"))
	return errors.Join(err, cl.Close())
}

func bill(_ context.Context, r consumer.Record) error {
	_, err := fmt.Printf("%s: %s\n", r.Key, r.Value)
	return err // an error is retried, and after ten attempts the record goes to orders-dead
}
