//go:build explore

package main

import (
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestPricesFollowTheTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, err := client.New(client.Cluster(fakebroker.Start(t, fakebroker.Topic("prices", 3))))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		_, err = p.Send(t.Context(), producer.Record{Topic: "prices", Key: []byte("book"), Value: []byte(`{"Cents":1200}`)})
		require.NoError(t, err)
		handler, err := prices(t.Context(), cl)
		require.NoError(t, err)
		get := func() *httptest.ResponseRecorder {
			w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/prices/book", nil)
			r.SetPathValue("article", "book")
			handler(w, r)
			return w
		}
		require.JSONEq(t, `{"Cents":1200}`, get().Body.String())

		_, err = p.Send(t.Context(), producer.Record{Topic: "prices", Key: []byte("book")})
		require.NoError(t, err)
		time.Sleep(time.Second)
		require.Equal(t, 404, get().Code)
	})
}
