package serve

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/hostguard"
)

// listenMetrics binds the address before the broker starts, so a port in use fails at once.
func (c *Cmd) listenMetrics() error {
	if c.Metrics == "" {
		return nil
	}
	if _, _, err := net.SplitHostPort(c.Metrics); err != nil {
		return cli.Usagef("--metrics %s: expected HOST:PORT, such as 127.0.0.1:9404", c.Metrics)
	}
	return c.metrics.listenFor("--metrics", c.Metrics)
}

// metricsReady returns the part of the ready line with the URL of the metrics.
func (c *Cmd) metricsReady() string {
	if c.metrics.listeners == nil {
		return ""
	}
	return " metrics=http://" + c.metrics.addr() + "/metrics"
}

// serveMetrics serves Prometheus at the address of --metrics, if this process listens there.
func (c *Cmd) serveMetrics(metrics http.Handler) {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metrics)
	c.metrics.serve(&http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}, func(error) {})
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
