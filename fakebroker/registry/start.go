package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
)

// TB is the part of testing.TB that Start needs.
type TB interface {
	Helper()
	Cleanup(func())
	Fatalf(format string, args ...any)
	Logf(format string, args ...any)
}

// Server is a registry that listens on a port.
type Server struct {
	*Registry
	// URL is the value for schema.registry.url, such as http://127.0.0.1:41231.
	URL string
}

// startTimeout is how long Start waits for the cluster.
const startTimeout = time.Minute

// Start starts a registry for a test, on a free port of this machine. If that fails, the test fails. The registry closes when the
// test ends. Its schemas are in the cluster. Inside testing/synctest Start fails: see Registry.RoundTrip.
//
// The registry logs nothing. To see its warnings, use Logger(slog.Default()).
func Start(tb TB, k client.ClusterSource, opts ...Option) *Server {
	tb.Helper()
	quiet := slog.New(slog.DiscardHandler)
	cl, err := client.New(client.Cluster(k), client.Logger(quiet))
	if err != nil {
		tb.Fatalf("registry.Start: %v", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	r, err := New(ctx, cl, append([]Option{Logger(quiet)}, opts...)...)
	if err != nil {
		tb.Fatalf("registry.Start: %v", errors.Join(err, cl.Close()))
	}
	l, err := network.Listen("127.0.0.1:0")
	if errors.Is(err, network.ErrBubble) {
		err = fmt.Errorf("%w: use registry.New, and pass the result to your HTTP client as its http.RoundTripper", err)
	}
	if err != nil {
		tb.Fatalf("registry.Start: %v", errors.Join(err, r.Close(), cl.Close()))
	}
	srv := &http.Server{Handler: r, ReadHeaderTimeout: time.Minute}
	go srv.Serve(l) // the cleanup stops it
	tb.Cleanup(func() {
		if err := errors.Join(srv.Close(), r.Close(), cl.Close()); err != nil {
			tb.Logf("registry: close: %v", err)
		}
	})
	return &Server{r, "http://" + l.Addr().String()}
}
