//go:build explore

package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestProbesTellAnOutageFromAHandlerThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		cl, err := client.New(client.Cluster(k), client.Logger(nil))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		c, err := consumer.New(cl, consumer.Group("shipping"), consumer.Topics("orders"))
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go c.Run(ctx, func(ctx context.Context, _ consumer.Record) error { <-ctx.Done(); return ctx.Err() })
		status := func(h http.Handler) int {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest("POST", "/", strings.NewReader("book")))
			return w.Code
		}
		after := func(d time.Duration) []int {
			time.Sleep(d)
			return []int{status(live(cl)), status(ready(cl))}
		}
		require.Equal(t, []int{200, 200}, after(10*time.Second))

		require.NoError(t, k.Stop(ctx))
		require.Equal(t, []int{200, 503}, after(3*time.Minute))
		require.Equal(t, 503, status(accept(p)))
		require.NoError(t, k.Restart(ctx))
		require.Equal(t, []int{200, 200}, after(time.Minute))

		require.Equal(t, 202, status(accept(p)))
		require.Equal(t, 200, after(4 * time.Minute)[0], "a call may take MaxPollInterval")
		require.Equal(t, 503, after(90 * time.Second)[0])
	})
}
