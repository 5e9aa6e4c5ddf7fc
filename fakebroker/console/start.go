package console

import (
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
)

// Server is a console that listens on a port.
type Server struct {
	*Console
	// URL is the address for a browser, such as http://127.0.0.1:41231.
	URL string
}

// Start starts a console for a test, on a free port of this machine, and logs its address. If that fails, the test
// fails. The console closes when the test ends. The cluster may be in memory. A *fakebroker.Cluster gets the buttons of
// Faults.
//
// Start fails inside synctest.Test, because a browser runs in real time.
func Start(tb fakebroker.TB, k client.ClusterSource, opts ...Option) *Server {
	tb.Helper()
	own := func(close func() error, err error) {
		tb.Helper()
		if err != nil {
			tb.Fatalf("console.Start: %v", err)
		}
		tb.Cleanup(func() {
			if err := close(); err != nil && !errors.Is(err, net.ErrClosed) {
				tb.Logf("console: close: %v", err)
			}
		})
	}
	quiet := slog.New(slog.DiscardHandler)
	cl, err := client.New(client.Cluster(k), client.ClientID("ottla-console"), client.Logger(quiet))
	own(cl.Close, err)
	fake, _ := k.(*fakebroker.Cluster)
	c, err := New(cl, append([]Option{Logger(quiet), Faults(fake)}, opts...)...)
	own(c.Close, err)
	srv := &http.Server{Handler: c, ReadHeaderTimeout: time.Minute}
	l, err := network.Listen("127.0.0.1:0")
	own(srv.Close, err)
	go srv.Serve(l) // the cleanup stops it
	s := &Server{c, "http://" + l.Addr().String()}
	tb.Logf("console: %s", s.URL)
	return s
}
