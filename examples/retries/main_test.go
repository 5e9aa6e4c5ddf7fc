//go:build explore || examples

package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// shop is the payment API, without a network. It is down for its first 20 s.
type shop struct {
	began    time.Time
	mu       sync.Mutex
	busy     bool
	refusals int
	charged  map[string]time.Duration
}

func (s *shop) RoundTrip(req *http.Request) (*http.Response, error) {
	order, err := io.ReadAll(req.Body)
	if string(order) == "hangs" {
		<-req.Context().Done()
		return nil, req.Context().Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w := httptest.NewRecorder()
	switch {
	case time.Since(s.began) < 20*time.Second:
		w.WriteHeader(http.StatusServiceUnavailable)
	case string(order) == "bad":
		w.WriteHeader(http.StatusBadRequest)
	case string(order) == "locked" && !s.busy:
		s.busy = true
		w.WriteHeader(http.StatusConflict)
	case string(order) == "lamp" && s.refusals < 5:
		s.refusals++
		w.WriteHeader(http.StatusTooManyRequests)
	default:
		s.charged[string(order)] = time.Since(s.began)
	}
	return w.Result(), err
}

func TestOrdersOutlastAnOutageAndOnlyTheBadOneIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("billing-retry-1m", 1), fakebroker.Topic("billing-retry-1h", 1),
			fakebroker.Topic("billing-dead", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		for _, order := range []string{"locked", "bad", "book", "lamp"} {
			_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte(order)})
			require.NoError(t, err)
		}
		s := &shop{began: time.Now(), charged: map[string]time.Duration{}}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Second)
		defer cancel()
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
		require.NoError(t, err)
		for order, at := range map[string]time.Duration{"hangs": 40 * time.Second, "pen": 50 * time.Second} {
			time.AfterFunc(at, func() {
				assert.NoError(t, p.Submit(ctx, producer.Record{Topic: "orders", Value: []byte(order)}, nil))
			})
		}
		require.NoError(t, bill(ctx, c, payments{&http.Client{Transport: s, Timeout: 5 * time.Second}, "http://shop.invalid/charges"}))

		require.Len(t, s.charged, 4)
		require.Less(t, s.charged["pen"], 51*time.Second, "an order that times out stops no other")
		require.Less(t, s.charged["lamp"], 40*time.Second, "a refusal counts as no attempt")
		require.InDelta(t, time.Minute, s.charged["locked"]-s.charged["book"], float64(time.Second))
		dead, err := k.Records("billing-dead", 0, 0)
		require.NoError(t, err)
		require.Len(t, dead, 1)
		require.Equal(t, "bad", string(dead[0].Value))
	})
}
