package client

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire"
)

// Config is the configuration of a client. DefaultConfig fills it, options change it. Sizes are in bytes. Zero means zero, not
// the default. Each comment names Java's key and the default.
type Config struct {
	// Seeds are the bootstrap servers, as host:port (bootstrap.servers). At least one is required.
	Seeds []string
	// ClientID is sent with every request and shows in the broker's logs, metrics and quotas (client.id).
	ClientID string
	// Rack is where this client runs, for fetching from the nearest replica (client.rack).
	Rack string
	// DNSLookup says how the names of bootstrap servers are resolved (client.dns.lookup).
	DNSLookup DNSLookup
	// BootstrapResolveTimeout is how long the client retries bootstrap servers whose names do not resolve. Zero means
	// one attempt for each (bootstrap.resolve.timeout.ms).
	BootstrapResolveTimeout time.Duration

	// Dialer opens connections; nil means TCP by net.Dialer. It must honour ctx.
	Dialer func(ctx context.Context, network, addr string) (net.Conn, error)

	// Security says whether connections use TLS and SASL (security.protocol). The options TLS and SASL set it.
	Security Security
	// TLS is used if Security includes SSL. If it is nil, the configuration is built from SSL. If that is empty too,
	// the client trusts the system's roots and checks the host name.
	TLS *tls.Config
	// SSL holds what the ssl.* properties said; New builds TLS from it when TLS is nil.
	SSL SSLConfig
	// SASL is the authentication mechanism, used if Security includes SASL (sasl.mechanism, sasl.jaas.config).
	SASL sasl.Mechanism

	// RequestTimeout bounds one attempt, with connecting (request.timeout.ms, 30 s).
	RequestTimeout time.Duration
	// APITimeout bounds Client.Request and Client.Coordinators over all their attempts, and Client.AwaitTopics when
	// its ctx has no deadline (default.api.timeout.ms, 60 s).
	APITimeout time.Duration
	// WriteTimeout bounds how long a write may wait for the socket to take more bytes (30 s, and no more than
	// RequestTimeout). Kafka has no such key; there it is part of request.timeout.ms.
	WriteTimeout time.Duration
	// SetupTimeout and SetupTimeoutMax bound connecting, TLS and SASL included: the first attempt has
	// SetupTimeout, and each failed one doubles it (socket.connection.setup.timeout.ms 10 s, .max.ms 30 s).
	SetupTimeout, SetupTimeoutMax time.Duration
	// ReconnectBackoff and ReconnectBackoffMax are the first and the longest wait between attempts to connect to a
	// broker (reconnect.backoff.ms 50 ms, reconnect.backoff.max.ms 1 s).
	ReconnectBackoff, ReconnectBackoffMax time.Duration
	// RetryBackoff and RetryBackoffMax are the first and the longest wait between attempts of a request
	// (retry.backoff.ms 100 ms, retry.backoff.max.ms 1 s).
	RetryBackoff, RetryBackoffMax time.Duration
	// MaxIdle is how long a connection may carry nothing before it is closed; zero or less keeps it
	// (connections.max.idle.ms, 540 s; a Java admin client has 300 s).
	MaxIdle time.Duration
	// CloseTimeout bounds Close of the client and of everything on it: producers, consumers, group members and transactional
	// sessions (30 s). Kafka has no such key; close() of its Java clients has 30 s too, as a parameter.
	CloseTimeout time.Duration

	// MetadataMaxAge is the age at which metadata is refreshed even without an error (metadata.max.age.ms, 300 s).
	MetadataMaxAge time.Duration
	// Rebootstrap goes back to the bootstrap servers when no known broker responds
	// (metadata.recovery.strategy=rebootstrap, on).
	Rebootstrap bool
	// RebootstrapTrigger is how long metadata requests may fail before the client uses only the bootstrap servers
	// (metadata.recovery.rebootstrap.trigger.ms, 300 s).
	RebootstrapTrigger time.Duration
	// CheckCluster remembers the first cluster id that the client sees, and rejects brokers of any other cluster
	// (metadata.cluster.check.enable, true).
	CheckCluster bool
	// AutoCreateTopics lets metadata requests create topics that do not exist, if the broker allows it too
	// (allow.auto.create.topics in a consumer, true; a Java producer always asks).
	AutoCreateTopics bool

	// SendBuffer and ReceiveBuffer are socket buffer sizes in bytes, -1 for the system's (send.buffer.bytes,
	// receive.buffer.bytes; -1).
	SendBuffer, ReceiveBuffer int
	// MaxResponseBytes is the largest response that is accepted, in bytes (256 MiB). A larger one closes the
	// connection. Kafka's Java clients have no limit.
	MaxResponseBytes int
	// MaxQueued is how many requests may be queued or in flight on one connection (4096). Further ones fail with
	// ErrQueueFull.
	MaxQueued int
	// MaxVersions are the latest versions of requests that the client may use; see MaxVersion.
	MaxVersions map[wire.Key]int16
	// MemoryBudget limits the bytes that all producers and consumers of this client hold together. With zero, the
	// default, only buffer.memory and the fetch sizes apply. Fetching leaves a quarter of the budget to producers, so
	// that handlers can always send.
	MemoryBudget int64

	// PushMetrics lets the client push the metrics that the cluster subscribes to (KIP-714; enable.metrics.push, true).
	PushMetrics bool
	// Logger receives the client's log at the logger's own level. If it is nil, warnings go to slog.Default.
	Logger *slog.Logger
	// Observers are notified of connections, requests and metadata.
	Observers []Observer
	// OnBatch are called for each record batch that is written or read.
	OnBatch []func(BatchEvent)
	// Seed is the random seed for back-off jitter, to make tests repeatable. Zero means a random one. For the bootstrap
	// servers, see Seeds.
	Seed uint64

	problems []error // errors of options, for Validate to report
	warnings []string
	java     javaLogin // authentication settings from Properties

	defaultTLS   *tls.Config // what TLS(nil) has put into TLS
	seedSecurity Security    // the listener name that stood in front of a seed
}

// DefaultConfig returns the defaults of Apache Kafka 4.x. KEYS.md lists the few that differ, with the reason.
func DefaultConfig() Config {
	return Config{
		ClientID:            "ottla",
		DNSLookup:           UseAllIPs,
		Security:            SecurityPlaintext,
		RequestTimeout:      30 * time.Second,
		APITimeout:          60 * time.Second,
		WriteTimeout:        30 * time.Second,
		SetupTimeout:        10 * time.Second,
		SetupTimeoutMax:     30 * time.Second,
		ReconnectBackoff:    50 * time.Millisecond,
		ReconnectBackoffMax: time.Second,
		RetryBackoff:        100 * time.Millisecond,
		RetryBackoffMax:     time.Second,
		MaxIdle:             540 * time.Second,
		CloseTimeout:        30 * time.Second,
		MetadataMaxAge:      300 * time.Second,
		Rebootstrap:         true,
		RebootstrapTrigger:  300 * time.Second,
		CheckCluster:        true,
		AutoCreateTopics:    true,
		SendBuffer:          -1,
		ReceiveBuffer:       -1,
		MaxResponseBytes:    256 << 20,
		MaxQueued:           4096,
		PushMetrics:         true,
	}
}

// DNSLookup is a value of client.dns.lookup.
type DNSLookup string

const (
	// UseAllIPs tries every address a name has, one after the other.
	UseAllIPs DNSLookup = "use_all_dns_ips"
	// ResolveCanonical replaces each seed by the canonical names of its addresses first.
	ResolveCanonical DNSLookup = "resolve_canonical_bootstrap_servers_only"
)

// Security is a value of security.protocol.
type Security string

// The four protocols of Kafka.
const (
	SecurityPlaintext     Security = "PLAINTEXT"
	SecuritySSL           Security = "SSL"
	SecuritySASLPlaintext Security = "SASL_PLAINTEXT"
	SecuritySASLSSL       Security = "SASL_SSL"
)

// UsesTLS reports whether connections are encrypted.
func (s Security) UsesTLS() bool { return s == SecuritySSL || s == SecuritySASLSSL }

// UsesSASL reports whether the client authenticates with SASL.
func (s Security) UsesSASL() bool { return s == SecuritySASLPlaintext || s == SecuritySASLSSL }

func security(tls, sasl bool) Security {
	switch {
	case tls && sasl:
		return SecuritySASLSSL
	case tls:
		return SecuritySSL
	case sasl:
		return SecuritySASLPlaintext
	}
	return SecurityPlaintext
}
