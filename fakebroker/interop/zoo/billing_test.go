package zoo

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os/signal"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
)

// This file has the code of fakebroker/docs/days.md.

type Order struct{ ID string }

type Store interface {
	Insert(context.Context, Order) error // ignores an order that it already has
}

// Billing is the whole service. main passes its brokers, its database, and the mux of its HTTP server.
func Billing(ctx context.Context, kafka client.Option, store Store, mux *http.ServeMux) error {
	cl, err := client.New(kafka)
	if err != nil {
		return err
	}
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"),
		consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
	if err != nil {
		return err
	}
	mux.HandleFunc("GET /ready", func(w http.ResponseWriter, r *http.Request) {
		if !cl.Health(r.Context()).OK {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /live", func(w http.ResponseWriter, _ *http.Request) {
		if h := c.Health(); h.Stuck > 200*time.Second && h.Outage == 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})

	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	err = c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		var order Order
		if err := json.Unmarshal(r.Value, &order); err != nil {
			return consumer.Permanent(err)
		}
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if err := store.Insert(ctx, order); err != nil {
			return consumer.Unavailable(err)
		}
		return nil
	}, consumer.DeadLetter("orders-dead"))
	return errors.Join(err, c.Close())
}

func TestBillingOnBadDays(t *testing.T) {
	onlyInZoo(t)
	order := func(id string) producer.Record {
		return producer.Record{Topic: "orders", Value: []byte(`{"ID":"` + id + `"}`)}
	}
	var rows sync.Map // outlives each process, as a database does
	harness.EveryDay(t, order, func(ctx context.Context, k client.ClusterSource, done func(id string)) error {
		ctx, restart := context.WithCancel(ctx)
		defer restart()
		mux := http.NewServeMux()
		go probe(ctx, mux, restart)
		return Billing(ctx, client.Cluster(k), fakeStore{k, &rows, done}, mux)
	}, fakebroker.Topic("orders-dead", 1))
}

type fakeStore struct {
	k    client.ClusterSource
	rows *sync.Map
	done func(id string)
}

func (s fakeStore) Insert(ctx context.Context, o Order) error {
	if err := harness.CallDatabase(ctx, s.k); err != nil { // takes 20 ms; on some days it fails or hangs
		return err
	}
	if _, known := s.rows.LoadOrStore(o.ID, o); !known {
		s.done(o.ID)
	}
	return nil
}

// probe restarts a process that is not live, as Kubernetes does. It needs no socket.
func probe(ctx context.Context, mux *http.ServeMux, restart func()) {
	for ctx.Err() == nil {
		time.Sleep(10 * time.Second)
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest("GET", "/live", nil))
		if w.Code != http.StatusOK {
			restart()
		}
	}
}
