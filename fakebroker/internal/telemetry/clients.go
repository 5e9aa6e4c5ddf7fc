package telemetry

import (
	"container/list"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// maxClients limits the client instances in memory, as in Apache Kafka. The least recently active one is evicted.
const maxClients = 16384

// Clients holds the metric subscriptions and the state of each client instance.
type Clients struct {
	maxBytes      int32 // telemetry.max.bytes
	newID         func() wire.UUID
	subscriptions map[string]config.Subscription
	version       int // incremented when a subscription changes
	known         map[wire.UUID]*list.Element
	order         list.List // of *client, most recently active first
	numbers       int       // estimated bytes of all stored metric values
}

// A client is one instance: usually a producer or a consumer.
type client struct {
	id  wire.UUID
	who Who
	wanted
	version      int   // Clients.version when wanted was computed
	subscribedMs int64 // time of the last accepted GetTelemetrySubscriptions
	pushedMs     int64
	ended        bool         // the last push had Terminating set
	failed       errcode.Code // of the last push
	numbers      map[string]*Number
	bytes        int // of numbers
	lastPush     time.Time
}

// New returns Clients without subscriptions. newID generates client instance ids.
func New(maxBytes int32, newID func() wire.UUID) *Clients {
	return &Clients{maxBytes: maxBytes, newID: newID, subscriptions: make(map[string]config.Subscription), known: make(map[wire.UUID]*list.Element)}
}

// Configure sets the configs of a subscription. Empty configs delete it.
func (c *Clients) Configure(name string, configs map[string]string) error {
	if len(configs) == 0 {
		if _, ok := c.subscriptions[name]; ok {
			delete(c.subscriptions, name)
			c.version++
		}
		return nil
	}
	s, err := config.ParseSubscription(configs)
	if err != nil {
		return err
	}
	c.subscriptions[name] = s
	c.version++
	return nil
}

// Subscriptions handles GetTelemetrySubscriptions. A client may send it once per push interval. It may also send it at
// once after a push failed for an outdated subscription id or an unsupported compression type.
func (c *Clients) Subscriptions(now time.Time, id wire.UUID, who Who) *message.GetTelemetrySubscriptionsResponse {
	resp := message.NewGetTelemetrySubscriptionsResponse()
	if id.IsZero() {
		id = c.newID()
	}
	i, ms := c.client(id, who), now.UnixMilli()
	stale := i.failed == errcode.UnknownSubscriptionId || i.failed == errcode.UnsupportedCompressionType
	switch {
	case ms-max(i.subscribedMs, i.pushedMs) >= int64(i.intervalMs):
		i.subscribedMs = ms
	case !stale:
		resp.ErrorCode = int16(errcode.ThrottlingQuotaExceeded)
		return resp
	}
	i.failed = errcode.None
	resp.ClientInstanceId = id
	resp.SubscriptionId = i.wanted.id
	resp.PushIntervalMs = i.intervalMs
	resp.AcceptedCompressionTypes = []int8{4, 3, 1, 2} // zstd, lz4, gzip, snappy: the preferred one comes first
	resp.TelemetryMaxBytes, resp.DeltaTemporality = c.maxBytes, true
	resp.RequestedMetrics = i.metrics
	return resp
}

// Push validates a PushTelemetry request and returns its error code.
func (c *Clients) Push(now time.Time, r *message.PushTelemetryRequest, who Who) errcode.Code {
	if r.ClientInstanceId.IsReserved() {
		return errcode.InvalidRequest
	}
	i := c.client(r.ClientInstanceId, who)
	i.failed = i.admit(now.UnixMilli(), r, c.maxBytes)
	i.ended = r.Terminating
	return i.failed
}

// Fail records that a push failed after Push had accepted it.
func (c *Clients) Fail(id wire.UUID, code errcode.Code) {
	if e, ok := c.known[id]; ok {
		e.Value.(*client).failed = code
	}
}

// admit checks a push, in Apache Kafka's order. The first push after GetTelemetrySubscriptions may come early, because
// clients add jitter. So may a terminating push.
func (i *client) admit(ms int64, r *message.PushTelemetryRequest, maxBytes int32) errcode.Code {
	if i.ended {
		return errcode.InvalidRequest
	}
	due := i.subscribedMs > i.pushedMs || ms-max(i.subscribedMs, i.pushedMs) >= int64(i.intervalMs)
	if due {
		i.pushedMs = ms
	}
	switch {
	case !due && !r.Terminating:
		return errcode.ThrottlingQuotaExceeded
	case r.SubscriptionId != i.wanted.id:
		return errcode.UnknownSubscriptionId
	case r.CompressionType < 0 || r.CompressionType > 4:
		return errcode.UnsupportedCompressionType
	case len(r.Metrics) > int(maxBytes):
		return errcode.TelemetryTooLarge
	}
	return errcode.None
}

// client returns the state of an instance, and creates it if needed. After a change of subscriptions it matches them
// again, and lets the instance send its next request at once.
func (c *Clients) client(id wire.UUID, who Who) *client {
	e, ok := c.known[id]
	if !ok {
		for c.order.Len() >= maxClients {
			c.forget(c.order.Back())
		}
		e = c.order.PushFront(&client{id: id, version: -1})
		c.known[id] = e
	}
	c.order.MoveToFront(e)
	i := e.Value.(*client)
	if i.version != c.version {
		i.subscribedMs = 0
		i.pushedMs = 0
		i.ended = false
		i.failed = errcode.None
	}
	if i.version != c.version || i.who != who {
		i.who = who
		i.version = c.version
		i.wanted = wantedOf(c.subscriptions, id, &who)
	}
	return i
}

func (c *Clients) forget(e *list.Element) {
	i := c.order.Remove(e).(*client)
	delete(c.known, i.id)
	c.numbers -= i.bytes
}
