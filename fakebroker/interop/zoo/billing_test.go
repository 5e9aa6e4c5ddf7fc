package zoo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
)

// This file has the code of fakebroker/docs/days.md.

type Order struct{ ID string }

// ErrNoConnection is the error of a Store whose database is down. Its other errors are about one order.
var ErrNoConnection = errors.New("no connection to the database")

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
		consumer.HandlerTimeout(10*time.Second))
	if err != nil {
		return err
	}
	mux.HandleFunc("GET /ready", func(w http.ResponseWriter, r *http.Request) {
		if cl.Ready(r.Context()) != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /live", func(w http.ResponseWriter, _ *http.Request) {
		if cl.Live() != nil {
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
		err := store.Insert(ctx, order)
		if errors.Is(err, ErrNoConnection) {
			return consumer.Unavailable(err) // all orders wait
		}
		return err // this order is retried, and eventually becomes a dead letter
	}, consumer.GracePeriod(20*time.Second), consumer.DeadLetter("orders-dead"))
	return errors.Join(err, cl.Close())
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
		return errors.Join(ErrNoConnection, err) // a real store needs a health check to know that after a timeout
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

// checkingStore rejects one order, as a constraint of the database would.
type checkingStore struct{ stored *atomic.Int64 }

func (s checkingStore) Insert(_ context.Context, o Order) error {
	if o.ID == "10" {
		return errors.New("a check constraint is violated")
	}
	s.stored.Add(1)
	return nil
}

func TestBillingGoesOnAfterARejectedOrder(t *testing.T) {
	warm, stop := signal.NotifyContext(t.Context(), syscall.SIGTERM) // package signal must start outside the bubble
	defer stop()
	require.NoError(t, warm.Err())

	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("orders-dead", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		for id := range 600 {
			r := producer.Record{Topic: "orders", Key: []byte("shop"), Value: fmt.Appendf(nil, `{"ID":"%d"}`, id)}
			require.NoError(t, p.Submit(t.Context(), r, nil))
		}

		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		var stored atomic.Int64
		require.NoError(t, Billing(ctx, client.Cluster(k), checkingStore{&stored}, http.NewServeMux()))
		require.EqualValues(t, 599, stored.Load())
		dead, err := k.Records("orders-dead", 0, 0)
		require.NoError(t, err)
		require.Len(t, dead, 1)
	})
}
