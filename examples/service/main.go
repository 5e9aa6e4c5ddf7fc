// Command service takes orders over HTTP and sends them to Kafka. It loses none of them when it is stopped:
//
//	curl -d book localhost:8080/orders
//
// /ready and /live are for probes.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	p, err := producer.New(cl)
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close() // runs after Shutdown: every order that was answered with 202 gets to the broker

	http.HandleFunc("POST /orders", func(w http.ResponseWriter, r *http.Request) {
		order, err := io.ReadAll(r.Body)
		if err == nil {
			err = p.Submit(r.Context(), producer.Record{Topic: "orders", Value: order}, nil)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusAccepted)
	})
	// Not ready: Kafka does not answer, or a consumer of this client has a problem. A restart seldom helps with that, so liveness
	// does not ask Kafka. A service that consumes would fail it when Consumer.Health is Stuck for long.
	http.HandleFunc("GET /ready", func(w http.ResponseWriter, r *http.Request) {
		if h := cl.Health(r.Context()); !h.OK {
			http.Error(w, fmt.Sprint(h.Err, h.LastError, h.Problems), http.StatusServiceUnavailable)
		}
	})
	http.HandleFunc("GET /live", func(http.ResponseWriter, *http.Request) {})
	srv := &http.Server{Addr: "localhost:8080"}
	go func() { // ends with Shutdown
		if err := srv.ListenAndServe(); err != http.ErrServerClosed {
			log.Print(err)
			stop()
		}
	}()
	<-ctx.Done()
	srv.Shutdown(context.Background())
}
