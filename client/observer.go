package client

import (
	"time"

	"github.com/ottla-kafka/ottla/client/internal/hooks"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Observer gets every event of a client, for tracing or for metrics of your own. The option Observe adds one. Several goroutines may
// call it at once. Its methods must not block and must not call the client. Embed NopObserver, so that your type still compiles when
// the interface gets more methods.
//
// Observers see requests, not records. For batches use OnBatch, and for records an interceptor.
type Observer interface {
	// Connected is called after an attempt to connect, successful or not.
	Connected(ConnectEvent)
	// Disconnected is called after an established connection has closed.
	Disconnected(DisconnectEvent)
	// Requested is called when a request ends, with or without a response. ApiVersions and SASL requests count as part
	// of Connected.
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

// ConnectEvent is an attempt to connect.
type ConnectEvent struct {
	Broker  int32  // negative for a bootstrap server whose id is not known
	Purpose string // "metadata", "produce", "fetch", "group" or "transactions"; a consumer or member adds a number, as in "fetch-3"
	Addr    string
	Took    time.Duration
	Err     error // nil if the connection is established and authenticated
}

// DisconnectEvent is the end of a connection.
type DisconnectEvent struct {
	Broker  int32
	Purpose string // "metadata", "produce", "fetch", "group" or "transactions"; a consumer or member adds a number, as in "fetch-3"
	Addr    string
	Err     error // nil if either side closed an idle connection, and for Close
}

// RequestEvent is the end of a request.
type RequestEvent struct {
	Broker        int32 // negative for a bootstrap server whose id is not known
	Purpose       string
	Key           wire.Key
	Version       int16 // zero when nothing was sent
	RequestBytes  int
	ResponseBytes int
	Latency       time.Duration // from the write to the response; zero without one
	Err           error
}

// ThrottleEvent is a response with a throttle time: the client has exceeded a quota.
type ThrottleEvent struct {
	Broker   int32
	Purpose  string
	Key      wire.Key
	Duration time.Duration
	// Quota is the quota for this kind of request, such as "producer_byte_rate". Brokers do not name it, so the cause may also be
	// request_percentage, which limits all requests.
	Quota string
}

// MetadataEvent is a new topology. Events may come out of order: the topology with the higher Version is newer.
type MetadataEvent struct {
	Topology *Topology
	Took     time.Duration // from the first Metadata request to the response; zero for a leader hint
}

// NoteEvent is an event of a producer, consumer, member or session. Kinds never change their name; new ones may come.
type NoteEvent struct {
	Role string // "producer", "consumer", "groupmember", "txn"
	// Kind names the event. A producer has epoch-bump and batch-failed. A consumer has offset-start, offset-reset,
	// truncation, topic-replaced, partition-halted, fetch-retry, partition-assigned, partition-revoked, partition-lost,
	// commit-failed, and others that consumer.Event lists.
	Kind      string
	Topic     string
	Partition int32
	Text      string
	Err       errcode.Code
}

// BatchEvent is a record batch that was written or read; see OnBatch. A batch that is read again, as after a seek,
// counts again. Transaction markers and batches that read_committed skips do not count.
type BatchEvent struct {
	Role      string // "producer" or "consumer"
	Topic     string
	Partition int32
	Records   int // all of the batch, also if a consumer begins in its middle
	// Bytes is the size on the wire, and UncompressedBytes what that would be without compression.
	Bytes, UncompressedBytes int
	Compression              string // "none", "gzip", "snappy", "lz4" or "zstd"
}

// NopObserver does nothing. Embed it.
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
