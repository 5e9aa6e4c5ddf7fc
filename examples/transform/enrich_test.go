//go:build explore || examples

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
)

// fakeAPI serves requests without a socket, as virtual time requires.
type fakeAPI struct {
	k     client.ClusterSource
	serve http.HandlerFunc
}

func (f fakeAPI) RoundTrip(req *http.Request) (*http.Response, error) {
	defer req.Body.Close()
	err := harness.CallDatabase(req.Context(), f.k) // on some bad days it fails or hangs
	if errors.Is(err, syscall.ECONNREFUSED) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	if err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	f.serve(w, req)
	return w.Result(), nil
}

func fakeQuotes(k client.ClusterSource, serve http.HandlerFunc) quotes {
	return quotes{&http.Client{Transport: fakeAPI{k, serve}}, "http://quotes.invalid"}
}

// The service is killed at each of its steps. Each valid order is priced once, and no invalid one blocks the others.
func TestEveryCrash(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("priced-orders", 2),
		fakebroker.Topic("orders-dead", 1))
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	orders := []struct {
		value string
		want  []string
	}{
		{`{"ID":"1","Item":"book","Count":2}`, []string{`{"ID":"1","Item":"book","Count":2,"Cents":2500}`}},
		{`{"ID":"2","Item":"lamp","Count":0}`, nil},
		{`no JSON`, nil},
		{`{"ID":"3","Item":"lamp","Count":1}`, []string{`{"ID":"3","Item":"lamp","Count":1,"Cents":1250}`}},
	}
	for _, o := range orders {
		_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte("ann"), Value: []byte(o.value)})
		require.NoError(t, err)
	}

	harness.EveryCrash(t, k, func(ctx context.Context, k *fakebroker.Cluster) error {
		cl, err := client.New(client.Cluster(k), client.Logger(nil))
		if err != nil {
			return err
		}
		defer cl.Close()
		return enrich(ctx, cl, "1", fakeQuotes(k, standIn))
	}, "orders", "priced-orders", harness.Group("pricing"),
		harness.Expect(func(r consumer.Record) []string { return orders[r.Offset].want }))
}

// failing has an error for each method that fails.
type failing map[string]error

func (f failing) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := f[req.Method]; err != nil {
		return nil, err
	}
	return httptest.NewRecorder().Result(), nil
}

func TestNoFailureOfOneOrderPausesTheOthers(t *testing.T) {
	for _, x := range []struct {
		api    failing
		pauses bool
	}{
		{failing{"POST": &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}}, true},
		{failing{"POST": &net.OpError{Op: "read", Err: syscall.ECONNRESET}}, false},
		{failing{"POST": context.DeadlineExceeded}, false},
		{failing{"POST": context.DeadlineExceeded, "HEAD": context.DeadlineExceeded}, true},
	} {
		api := quotes{&http.Client{Transport: x.api}, "http://quotes.invalid"}
		_, err := api.price(t.Context(), order{"1", "book", 2})
		require.ErrorIs(t, err, x.api["POST"])
		require.Equal(t, x.pauses, consumer.IsUnavailable(err), x.api)
	}
}

func TestAGatewayErrorPausesOnlyIfTheHealthCheckFails(t *testing.T) {
	for _, status := range []int{http.StatusBadGateway, http.StatusGatewayTimeout} {
		for health, pauses := range map[int]bool{
			http.StatusOK: false, http.StatusMethodNotAllowed: false,
			http.StatusBadGateway: true, http.StatusServiceUnavailable: true, http.StatusGatewayTimeout: true,
		} {
			statusOf := map[string]int{http.MethodPost: status, http.MethodHead: health}
			api := fakeQuotes(nil, func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(statusOf[r.Method]) })
			_, err := api.price(t.Context(), order{"1", "book", 2})
			require.ErrorContains(t, err, fmt.Sprint(status))
			require.Equal(t, pauses, consumer.IsUnavailable(err), statusOf)
		}
	}
}

func TestTheStatusDecidesAboutARetry(t *testing.T) {
	keys := map[string]bool{}
	for status, want := range map[int]struct{ unavailable, busy, permanent bool }{
		http.StatusTooManyRequests:     {unavailable: true, busy: true},
		http.StatusServiceUnavailable:  {unavailable: true},
		http.StatusUnprocessableEntity: {permanent: true},
		http.StatusInternalServerError: {},
	} {
		api := fakeQuotes(nil, func(w http.ResponseWriter, r *http.Request) {
			keys[r.Header.Get("Idempotency-Key")] = true
			w.Header().Set("Retry-After", "7")
			w.WriteHeader(status)
		})
		_, err := api.price(t.Context(), order{"1", "book", 2})
		require.ErrorContains(t, err, fmt.Sprint(status))
		require.Equal(t, want.unavailable, consumer.IsUnavailable(err), status)
		require.Equal(t, want.busy, consumer.IsBusy(err), status)
		require.Equal(t, want.permanent, consumer.IsPermanent(err), status)
		if !want.permanent {
			require.Equal(t, 7*time.Second, consumer.RetryDelay(err), status)
		}
	}
	require.Len(t, keys, 1, "each attempt has the same idempotency key")
	require.NotContains(t, keys, "")
}
