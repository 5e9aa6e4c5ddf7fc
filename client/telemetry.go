package client

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/client/internal/otlp"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// telemetry pushes the metrics that the cluster subscribes to (KIP-714). Its goroutine starts at the first connection
// to a broker that supports this. It ends with the client, or after a non-retriable error. It uses only existing
// connections.
type telemetry struct {
	c        *Client
	begun    atomic.Bool
	wanted   atomic.Bool // there is a subscription, so Close must send a last push
	instance atomic.Pointer[wire.UUID]
	own      ownMetrics

	turn       chan struct{} // a lock that can be awaited with a context; guards the fields below
	machine    machine.Telemetry
	totals     pushedTotals
	compressor *compress.Compressor // of the last push
	pushedTo   Target               // likewise
}

// lastPushLimit is how long Close may take for the last push.
const lastPushLimit = time.Second

func (t *telemetry) init(c *Client) {
	t.c, t.turn = c, make(chan struct{}, 1)
	t.machine.Rand = backoff.NewRand(c.rand.Uint64())
	t.totals = pushedTotals{began: time.Now(), at: time.Now()}
}

// onConnect starts the goroutine if the new connection supports telemetry.
func (t *telemetry) onConnect(v *machine.Versions) {
	if t.c.cfg.PushMetrics && takesMetrics(v) && t.begun.CompareAndSwap(false, true) {
		t.c.life.Go(t.run)
	}
}

func takesMetrics(v *machine.Versions) bool {
	_, get := v.Range(wire.KeyGetTelemetrySubscriptions)
	_, push := v.Range(wire.KeyPushTelemetry)
	return get >= 0 && push >= 0
}

func (t *telemetry) run() {
	t.turn <- struct{}{}
	t.machine.Begin(time.Now())
	<-t.turn
	for {
		t.turn <- struct{}{} // waits at most for one request, or for the last push
		due := t.machine.Due()
		if !due.IsZero() && !due.After(time.Now()) {
			t.step(t.c.ctx, false)
			t.wanted.Store(t.machine.Pushing())
			due = t.machine.Due()
		}
		<-t.turn
		if due.IsZero() || !t.c.sleep(t.c.ctx, time.Until(due)) {
			return
		}
	}
}

// pushLast sends the terminating push, before the connections close.
func (t *telemetry) pushLast(ctx context.Context) {
	if !t.wanted.Load() || ctx.Err() != nil || t.c.ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lastPushLimit)
	defer cancel()
	select {
	case t.turn <- struct{}{}:
	case <-ctx.Done():
		return
	}
	if t.machine.Pushing() {
		t.step(ctx, true)
		t.machine.End()
	}
	<-t.turn
}

// step sends the request that is due. The caller holds t.turn.
func (t *telemetry) step(ctx context.Context, last bool) {
	to, ok := t.broker()
	if !ok {
		t.machine.Postponed(time.Now())
		return
	}
	if t.machine.Pushing() {
		t.push(ctx, to, last)
		return
	}
	req := &message.GetTelemetrySubscriptionsRequest{ClientInstanceId: t.machine.Subscription().ClientInstanceId}
	resp, err := t.c.attempt(ctx, to.broker, to, req)
	subscription, _ := resp.(*message.GetTelemetrySubscriptionsResponse)
	if err == nil {
		t.instance.Store(&subscription.ClientInstanceId)
	}
	t.machine.Asked(time.Now(), subscription, err)
	t.report("subscription", err)
}

func (t *telemetry) push(ctx context.Context, to Target, last bool) {
	now := time.Now()
	entry := t.collect(now)
	req := &message.PushTelemetryRequest{Terminating: last}
	s := t.machine.Subscription()
	req.ClientInstanceId, req.SubscriptionId = s.ClientInstanceId, s.SubscriptionId
	codec := codecOf(s.AcceptedCompressionTypes)
	req.CompressionType, req.Metrics = int8(codec), t.encode(entry, s, codec)
	t.pushedTo = to
	_, err := t.c.attempt(ctx, to.broker, to, req)
	refused := errors.As(err, new(errcode.Code))
	if !refused { // without a response the push may have succeeded, so do not report its deltas twice
		t.totals = entry.totals
	}
	t.machine.Pushed(time.Now(), err)
	t.report("push", err)
}

// encode encodes as many points as fit into telemetry.max.bytes. Points with labels, such as partition lag, are dropped
// first.
func (t *telemetry) encode(e *pushBuilder, s *message.GetTelemetrySubscriptionsResponse, codec compress.Codec) []byte {
	var resource []otlp.Label
	if rack := t.c.cfg.Rack; rack != "" {
		resource = append(resource, otlp.Label{Key: "client_rack", Value: rack})
	}
	t.c.meter.Labels(func(key, value string) { resource = append(resource, otlp.Label{Key: key, Value: value}) })
	start := t.totals.began
	if s.DeltaTemporality {
		start = t.totals.at
	}
	slices.SortStableFunc(e.points, func(a, b otlp.Point) int { return min(len(a.Labels), 1) - min(len(b.Labels), 1) })
	points := e.points
	plain := otlp.Append(nil, resource, points, start, e.totals.at, s.DeltaTemporality)
	for limit := int(s.TelemetryMaxBytes); limit > 0 && len(plain) > limit && len(points) > 0; {
		points = points[:len(points)*limit/(len(plain)+1)]
		plain = otlp.Append(nil, resource, points, start, e.totals.at, s.DeltaTemporality)
	}
	if left := len(e.points) - len(points); left > 0 {
		t.c.log.Warn("kafka: not all metrics are pushed: the broker's telemetry.max.bytes is too small",
			"limit", s.TelemetryMaxBytes, "pushed", len(points), "left out", left)
	}
	if codec == compress.None {
		return plain
	}
	if t.compressor == nil || t.compressor.Codec() != codec {
		t.compressor, _ = compress.NewCompressor(codec, compress.DefaultLevel) // codecOf returns only valid codecs
	}
	return t.compressor.Append(nil, plain)
}

// codecOf returns the first of the broker's codecs that the client supports.
func codecOf(accepted []int8) compress.Codec {
	for _, c := range accepted {
		if compress.Codec(c).Valid() {
			return compress.Codec(c)
		}
	}
	return compress.None
}

// broker finds an open connection for telemetry. It avoids fetch and group connections, where a broker may hold a
// request for long. It keeps the last one while that is open, because each broker reports the pushes that it has got.
func (t *telemetry) broker() (best Target, ok bool) {
	best.purpose = core.Purposes
	for _, l := range t.c.allLinks() {
		l.mu.Lock()
		up := l.conn != nil && takesMetrics(l.conn.versions)
		to := Target{kind: toBroker, purpose: l.purpose, broker: l.broker}
		l.mu.Unlock()
		if up && to == t.pushedTo {
			return to, true
		}
		quick := to.purpose == core.Metadata || to.purpose == core.Produce || to.purpose == core.Transactions
		better := to.purpose < best.purpose || (to.purpose == best.purpose && to.broker < best.broker)
		if up && quick && better {
			best, ok = to, true
		}
	}
	return best, ok
}

func (t *telemetry) report(what string, err error) {
	switch {
	case err == nil:
	case t.machine.Due().IsZero():
		t.c.log.Warn("kafka: no more metrics are pushed to the cluster: a broker refuses them", "request", what, "error", err)
	default:
		t.c.log.Debug("kafka: metrics for the cluster: trying again later", "request", what, "error", err)
	}
}

// InstanceID returns the client instance id, by which the cluster identifies the metrics of this client (KIP-714). It
// is zero until the client has received its metrics subscription, about a second after the first connection. It stays
// zero with PushMetrics(false), and on clusters without client telemetry.
func (c *Client) InstanceID() wire.UUID {
	if id := c.telemetry.instance.Load(); id != nil {
		return *id
	}
	return wire.UUID{}
}
