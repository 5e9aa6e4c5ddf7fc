package zoo

import (
	"context"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os/signal"
	"sync"
	"syscall"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/ottla-kafka/ottla/consumer"
)

// These services are correct in production, and cannot work in virtual time as they are.

func (o ottla) listens(ctx context.Context) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	server := &http.Server{}
	defer server.Close()
	go server.Serve(l) // ends with the server
	return o.sink(ctx)
}

// callsServer calls a server of the test, as a client of the schema registry does.
func callsServer(t *testing.T) mainFunc {
	server := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	return inGroup(func(o ottla, ctx context.Context) error {
		resp, err := http.Head(server.URL)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		return o.sink(ctx)
	})
}

// sharesPool uses a pool that the test closes, and whose connections have channels.
func sharesPool(t *testing.T) mainFunc {
	connect := sync.OnceValue(func() chan struct{} { return make(chan struct{}) })
	t.Cleanup(func() { close(connect()) })
	return inGroup(func(o ottla, ctx context.Context) error {
		connect()
		return o.sink(ctx)
	})
}

func (o ottla) registersGlobally(ctx context.Context) error {
	promauto.NewCounter(prometheus.CounterOpts{Name: "starts_total"}).Inc()
	return o.sink(ctx)
}

func (o ottla) exits(ctx context.Context) error {
	return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		if err := o.store(ctx, r); err != nil {
			log.Fatal(err)
		}
		return nil
	})
}

func (o ottla) waitsForSignal(context.Context) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return o.sink(ctx)
}
