package client

import (
	"time"

	"github.com/ottla-kafka/ottla/client/internal/hooks"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Observer receives every event of a client, for tracing or for your own metrics. The option [Observe] adds one.
// Several goroutines may call it at once. Its methods must not block and must not call the client. Embed [NopObserver],
// so that your type still compiles when the interface gets more methods.
//
// Observers see requests, not records. To see batches, use [OnBatch]. To see records, use an interceptor of the
// producer or consumer.
type Observer interface {
	// Connected is called after an attempt to connect, successful or not.
	Connected(ConnectEvent)
	// Disconnected is called after an established connection has closed.
	Disconnected(DisconnectEvent)
	// Requested is called when a request ends, with or without a response. ApiVersions and SASL requests are not
	// reported separately: they are part of the attempt that Connected reports.
	Requested(RequestEvent)
	// Throttled is called after a response with a throttle time (KIP-219).
	Throttled(ThrottleEvent)
	// MetadataChanged is called after each accepted Metadata response, and when a Produce or Fetch response names a new
	// leader.
	MetadataChanged(MetadataEvent)
	// Note is called for an event of a producer, consumer, group member or transactional session, such as an offset
	// reset.
	Note(NoteEvent)
}

// ConnectEvent describes an attempt to connect.
type ConnectEvent struct {
	Broker  int32  // negative for a bootstrap server whose id is not known
	Purpose string // "metadata", "produce", "fetch", "group" or "transactions"; a consumer or member adds a number, as in "fetch-3"
	Addr    string
	Took    time.Duration
	Err     error // nil if the connection is established and authenticated
}

// DisconnectEvent describes a connection that has closed.
type DisconnectEvent struct {
	Broker  int32
	Purpose string // "metadata", "produce", "fetch", "group" or "transactions"; a consumer or member adds a number, as in "fetch-3"
	Addr    string
	Err     error // nil if either side closed an idle connection, or if the client was closed
}

// RequestEvent describes a request that has ended.
type RequestEvent struct {
	Broker        int32 // negative for a bootstrap server whose id is not known
	Purpose       string
	Key           wire.Key
	Version       int16 // zero when nothing was sent
	RequestBytes  int
	ResponseBytes int
	Latency       time.Duration // time from the write to the response; zero if there was no response
	Err           error
}

// ThrottleEvent describes a response with a throttle time, which means that the client has exceeded a quota.
type ThrottleEvent struct {
	Broker   int32
	Purpose  string
	Key      wire.Key
	Duration time.Duration
	// Quota is the quota that was probably exceeded, such as "producer_byte_rate". Brokers do not report the quota, so
	// the client infers it from the request type. The real cause may be request_percentage, which limits all requests.
	Quota string
}

// MetadataEvent reports a new topology. Events may arrive out of order: the topology with the higher Version is newer.
type MetadataEvent struct {
	Topology *Topology
	Took     time.Duration // time from the first Metadata request to the response; zero if a Produce or Fetch response named a new leader
}

// NoteEvent describes an event in a producer, consumer, group member or transactional session. The names in Kind never
// change, but new kinds may be added.
type NoteEvent struct {
	Role string // "producer", "consumer", "groupmember", "txn"
	// Kind names the event. A producer reports epoch-bump and batch-failed. A consumer reports offset-start,
	// offset-reset, truncation, topic-replaced, partition-halted, fetch-retry, partition-assigned, partition-revoked,
	// partition-lost, commit-failed, and the other kinds listed under consumer.Event.
	Kind      string
	Topic     string
	Partition int32
	Text      string
	Err       errcode.Code
}

// BatchEvent describes a record batch that was written or read; see [OnBatch]. A batch that is read again, for example
// after a seek, is reported again. Transaction markers and batches that read_committed skips are not reported.
type BatchEvent struct {
	Role      string // "producer" or "consumer"
	Topic     string
	Partition int32
	Records   int // all records in the batch, even if a consumer starts in the middle of it
	// Bytes is the size on the wire. UncompressedBytes is the size without compression.
	Bytes, UncompressedBytes int
	Compression              string // "none", "gzip", "snappy", "lz4" or "zstd"
}

// NopObserver is an [Observer] that does nothing. Embed it in your own type, and implement only the methods that you
// need.
type NopObserver struct{}

// Connected does nothing.
func (NopObserver) Connected(ConnectEvent) {}

// Disconnected does nothing.
func (NopObserver) Disconnected(DisconnectEvent) {}

// Requested does nothing.
func (NopObserver) Requested(RequestEvent) {}

// Throttled does nothing.
func (NopObserver) Throttled(ThrottleEvent) {}

// MetadataChanged does nothing.
func (NopObserver) MetadataChanged(MetadataEvent) {}

// Note does nothing.
func (NopObserver) Note(NoteEvent) {}

// Note passes an event to the observers, and logs it at debug level.
func (c internalAPI) Note(e hooks.Note) {
	for _, o := range c.cfg.Observers {
		o.Note(NoteEvent(e))
	}
	c.log.Debug("kafka: "+e.Kind, "role", e.Role, "topic", e.Topic, "partition", e.Partition, "text", e.Text)
}
