// Command transform enriches each order with a price from an HTTP API, and writes the result exactly once. Its argument
// is the URL of that API. Without one, it starts a stand-in.
//
//	ottla dev --topic orders:3 --topic priced-orders:3 --topic orders-dead:1
//	go run ./examples/transform
//	echo '{"ID":"1","Item":"book","Count":2}' | ottla produce orders
//	ottla consume priced-orders -o start
package main

import (
	"context"
	"errors"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

// run works until an error, Ctrl-C or SIGTERM. After a signal, the running calls finish and their output is committed.
func run() error {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost = concurrency // the default keeps only two connections open
	api := quotes{http: &http.Client{Transport: transport}}
	if len(os.Args) > 1 {
		api.url = os.Args[1]
	} else {
		server := httptest.NewServer(http.HandlerFunc(standIn))
		defer server.Close()
		api.url = server.URL
	}

	instance, err := os.Hostname() // in Kubernetes, the name of the pod
	if err != nil {
		return err
	}
	cl, err := client.New(client.Seeds("localhost:9092"), client.CloseTimeout(3*time.Second)) // it applies to each Close
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err = enrich(ctx, cl, instance, api)
	return errors.Join(err, cl.Close())
}
