package api

import (
	"log/slog"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/telemetry"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Telemetry receives the metrics that clients push (KIP-714). Its lock is never held while metrics are decompressed or
// decoded.
type Telemetry struct {
	log      *slog.Logger
	maxBytes int
	unpack   *compress.Decompressor

	mu      sync.Mutex
	clients *telemetry.Clients
}

// NewTelemetry returns a receiver with the subscriptions of an image. c are the static configs.
func NewTelemetry(c *config.Layers, img *image.Image, newUUID func() wire.UUID, log *slog.Logger) *Telemetry {
	t := &Telemetry{log: log, maxBytes: int(c.Int("telemetry.max.bytes")), unpack: compress.NewDecompressor()}
	t.clients = telemetry.New(int32(t.maxBytes), newUUID)
	for _, r := range img.ConfigResources() {
		if r.Type == config.ClientMetricsResource {
			t.Configure(r.Name, img.Configs(r))
		}
	}
	return t
}

// Configure sets the configs of a client metrics subscription.
func (t *Telemetry) Configure(name string, configs map[string]string) {
	t.mu.Lock()
	err := t.clients.Configure(name, configs)
	t.mu.Unlock()
	if err != nil { // Apache Kafka wrote it, and accepts more regular expressions
		t.log.Warn("subscription of client metrics is not in effect", "name", name, "err", err)
	}
}

// telemetryClient describes the client of a request, for matching subscriptions.
func telemetryClient(r *request.Request) telemetry.Who {
	w := telemetry.Who{Software: "unknown", Version: "unknown", Address: r.Host(), ClientID: r.Client()}
	if name, version := r.Software(); name != "" {
		w.Software, w.Version = name, version
	}
	if a, ok := r.RemoteAddr.(*net.TCPAddr); ok {
		w.Port = strconv.Itoa(a.Port)
	}
	return w
}

// handleGetTelemetrySubscriptions returns which metrics a client is to push, and how often.
func handleGetTelemetrySubscriptions(b *Broker, r *request.Request) {
	t, req := b.Telemetry, r.Body.(*message.GetTelemetrySubscriptionsRequest)
	t.mu.Lock()
	resp := t.clients.Subscriptions(r.Received, req.ClientInstanceId, telemetryClient(r))
	t.mu.Unlock()
	r.Respond(resp)
}

// handlePushTelemetry stores a client's metrics. Kafka passes them to a plugin unchecked, so undecodable metrics are
// only logged, and the client gets no error.
func handlePushTelemetry(b *Broker, r *request.Request) {
	t, req := b.Telemetry, r.Body.(*message.PushTelemetryRequest)
	resp := message.NewPushTelemetryResponse()
	t.mu.Lock()
	code := t.clients.Push(r.Received, req, telemetryClient(r))
	t.mu.Unlock()
	if code == errcode.None && len(req.Metrics) > 0 {
		code = t.take(r.Received, req)
	}
	resp.ErrorCode = int16(code)
	r.Respond(resp)
}

func (t *Telemetry) take(now time.Time, req *message.PushTelemetryRequest) errcode.Code {
	plain, err := t.unpack.Append(nil, compress.Codec(req.CompressionType), req.Metrics, t.maxBytes)
	if err != nil {
		t.log.Warn("metrics of a client cannot be decompressed", "client", req.ClientInstanceId, "err", err)
		t.mu.Lock()
		t.clients.Fail(req.ClientInstanceId, errcode.InvalidRecord)
		t.mu.Unlock()
		return errcode.InvalidRecord
	}
	numbers, err := telemetry.Decode(plain)
	if err != nil {
		t.log.Warn("metrics of a client cannot be read", "client", req.ClientInstanceId, "err", err)
		return errcode.None
	}
	t.mu.Lock()
	dropped := t.clients.Keep(now, req.ClientInstanceId, numbers)
	t.mu.Unlock()
	if dropped > 0 {
		t.log.Warn("there is no room for all metrics of a client", "client", req.ClientInstanceId, "dropped", dropped)
	}
	return errcode.None
}

// All returns the metrics that clients have pushed.
func (t *Telemetry) All() []telemetry.Pushed {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.clients.All()
}
