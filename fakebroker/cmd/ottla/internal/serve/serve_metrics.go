package serve

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/hostguard"
)

// metricsPage serves the metrics of a broker to Prometheus.
type metricsPage struct {
	listener net.Listener // nil without --metrics
	server   http.Server
}

// listenMetrics binds the address before the broker starts, so a port in use fails at once.
func listenMetrics(addr string) (*metricsPage, error) {
	if addr == "" {
		return &metricsPage{}, nil
	}
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return nil, cli.Usagef("--metrics %s: expected HOST:PORT, such as 127.0.0.1:9404", addr)
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, cli.WithExitCode(cli.ExitConnect, fmt.Errorf("--metrics: %w", err))
	}
	return &metricsPage{listener: l}, nil
}

// ready returns the part of the ready line with the URL of the metrics.
func (m *metricsPage) ready() string {
	if m.listener == nil {
		return ""
	}
	return fmt.Sprintf(" metrics=http://%s/metrics", m.listener.Addr())
}

// serve handles requests until close.
func (m *metricsPage) serve(metrics http.Handler) {
	if m.listener == nil {
		return
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metrics)
	m.server = http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	go m.server.Serve(m.listener) // close ends it, and Serve closes the listener after any error
}

func (m *metricsPage) close() {
	if m.listener != nil {
		_, _ = m.server.Close(), m.listener.Close()
	}
}

// metricsHandler responds with the text of write, or with status 503 while all brokers are stopped. The metrics name
// topics and groups and need no token, so a browser on this machine must not use a foreign host name.
func metricsHandler(write func(context.Context, io.Writer) error) http.Handler {
	return hostguard.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), 10*time.Second)
		defer cancel()
		var page bytes.Buffer
		if err := write(ctx, &page); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", prometheus.ContentType)
		_, _ = w.Write(page.Bytes()) // it fails only if the client has gone
	}))
}
