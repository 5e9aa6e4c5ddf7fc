package client

import (
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Observer gets every event of a client, for tracing or for metrics of your own. The option Observe adds one. Several goroutines may
// call it at once. Its methods must not block and must not call the client. Embed NopObserver, so that your type still compiles when
// the interface gets more methods.
//
// Observers see requests, not records. For records use an interceptor of the producer or consumer.
type Observer interface {
	// Connected follows an attempt to connect, good or bad.
	Connected(ConnectEvent)
	// Disconnected follows the end of a connection that was up.
	Disconnected(DisconnectEvent)
	// Requested follows the end of each request, answered or not. The hello and the login of a connection are part of
	// Connected.
	Requested(RequestEvent)
	// Throttled follows an answer that asks the client to wait (KIP-219).
	Throttled(ThrottleEvent)
	// MetadataChanged follows each answer of metadata that was taken, and each hint of a leader that was news.
	MetadataChanged(MetadataEvent)
	// Note follows an event of a producer, consumer, member or session, such as the reset of an offset.
	Note(NoteEvent)
}

// ConnectEvent is an attempt to connect.
type ConnectEvent struct {
	Broker  int32  // negative for a seed whose id is not known
	Purpose string // "metadata", "produce", "fetch", "group" or "transactions"; a consumer or member adds a number, as in "fetch-3"
	Addr    string
	Took    time.Duration
	Err     error // nil when the connection is up, negotiated and logged in
}

// DisconnectEvent is the end of a connection.
type DisconnectEvent struct {
	Broker  int32
	Purpose string // "metadata", "produce", "fetch", "group" or "transactions"; a consumer or member adds a number, as in "fetch-3"
	Addr    string
	Err     error // nil for an idle close, ours or the broker's, and for Close
}

// RequestEvent is the end of a request.
type RequestEvent struct {
	Broker        int32 // negative for a seed whose id is not known
	Purpose       string
	Key           wire.Key
	Version       int16 // zero when nothing was sent
	RequestBytes  int
	ResponseBytes int
	Latency       time.Duration // from the write to the answer; zero without one
	Err           error
}

// ThrottleEvent is an answer that asks the client to wait.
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
	Took     time.Duration // from the round's first request to the answer; zero when a leader hint changed it
}

// NoteEvent is an event of a producer, consumer, member or session. Kinds never change their name; new ones may come.
type NoteEvent struct {
	Role string // "producer", "consumer", "groupmember", "txn"
	// Kind is what it is: of a producer epoch-bump, batch-failed; of a consumer offset-start, offset-reset, truncation,
	// topic-replaced, partition-halted, fetch-retry, partition-assigned, partition-revoked, partition-lost,
	// commit-failed and others that its Event lists.
	Kind      string
	Topic     string
	Partition int32
	Text      string
	Err       errcode.Code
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

// note hands a role's event to the observers and, at debug level, to the logger.
func (c *Client) note(e NoteEvent) {
	for _, o := range c.cfg.Observers {
		o.Note(e)
	}
	c.log.Debug("kafka: "+e.Kind, "role", e.Role, "topic", e.Topic, "partition", e.Partition, "text", e.Text)
}
