package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"maps"
	"net"
	"time"

	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire"
)

// Option changes a [Config]. Options run in order, so a later option overrides an earlier one.
type Option func(*Config)

// Seeds sets the bootstrap servers, as host:port (bootstrap.servers). The client learns the other brokers from them. An
// argument may be a comma-separated list, as in "a:9092,b:9092". A listener name before the address, as in
// PLAINTEXT://broker:9092, is ignored.
func Seeds(addrs ...string) Option {
	return func(c *Config) {
		var all []string
		for _, list := range addrs {
			seeds := splitSeeds(list)
			if len(seeds) == 0 {
				seeds = []string{list} // Validate reports it; a variable is probably unset
			}
			all = append(all, seeds...)
		}
		c.setSeeds(all)
	}
}

// ClusterSource provides the bootstrap servers of a cluster and a function to connect to them. Examples are a test
// broker in the same process, a proxy and a tunnel.
type ClusterSource interface {
	// Addrs returns the bootstrap servers, as host:port.
	Addrs() []string
	// DialContext connects to a bootstrap server or to an address from metadata.
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Cluster sets both the bootstrap servers and the dial function from k.
func Cluster(k ClusterSource) Option {
	return func(c *Config) {
		c.Seeds = k.Addrs()
		c.Dialer = k.DialContext
	}
}

// ClientID sets client.id.
func ClientID(id string) Option { return func(c *Config) { c.ClientID = id } }

// Rack sets client.rack.
func Rack(rack string) Option { return func(c *Config) { c.Rack = rack } }

// Dialer sets the function that opens connections. The function must honour ctx. The client adds TLS and SASL on top of
// those connections.
func Dialer(dial func(ctx context.Context, network, addr string) (net.Conn, error)) Option {
	return func(c *Config) { c.Dialer = dial }
}

// TLS encrypts connections. If config is nil, the client uses the ssl.* properties. If none are set, it trusts the
// system's root certificates and verifies the host name. The configuration is cloned for each connection, and an empty
// ServerName is set to the broker's host.
func TLS(config *tls.Config) Option {
	return func(c *Config) {
		c.TLS = config
		if config == nil {
			c.defaultTLS = &tls.Config{MinVersion: tls.VersionTLS12}
			c.TLS = c.defaultTLS
		}
		c.Security = security(true, c.Security.UsesSASL())
	}
}

// SASL authenticates every connection. Package sasl has the mechanisms. The usual choice is
// client.SASL(sasl.SCRAM512(sasl.User(name, password))).
func SASL(mechanism sasl.Mechanism) Option {
	return func(c *Config) {
		c.SASL, c.java = mechanism, javaLogin{}
		c.Security = security(c.Security.UsesTLS(), mechanism != nil)
	}
}

// RequestTimeout limits one attempt of one request (request.timeout.ms). The client gives up on the attempt sooner if
// the broker is not responding and another broker has taken over, for example as the partition's leader.
func RequestTimeout(d time.Duration) Option { return func(c *Config) { c.RequestTimeout = d } }

// APITimeout limits the total time of a call, including retries (default.api.timeout.ms). See [Config.APITimeout].
func APITimeout(d time.Duration) Option { return func(c *Config) { c.APITimeout = d } }

// MetadataMaxAge sets metadata.max.age.ms.
func MetadataMaxAge(d time.Duration) Option { return func(c *Config) { c.MetadataMaxAge = d } }

// CloseTimeout limits how long [Client.Close] may take, for the client and for everything that uses it. The default is
// 30 s.
func CloseTimeout(d time.Duration) Option { return func(c *Config) { c.CloseTimeout = d } }

// MaxIdle sets connections.max.idle.ms.
func MaxIdle(d time.Duration) Option { return func(c *Config) { c.MaxIdle = d } }

// RetryBackoff sets retry.backoff.ms and retry.backoff.max.ms.
func RetryBackoff(first, most time.Duration) Option {
	return func(c *Config) { c.RetryBackoff, c.RetryBackoffMax = first, most }
}

// ReconnectBackoff sets reconnect.backoff.ms and reconnect.backoff.max.ms.
func ReconnectBackoff(first, most time.Duration) Option {
	return func(c *Config) { c.ReconnectBackoff, c.ReconnectBackoffMax = first, most }
}

// SetupTimeout sets socket.connection.setup.timeout.ms and socket.connection.setup.timeout.max.ms. If an argument is
// zero, its setting keeps its current value. However, if most is zero and the current maximum is less than first, the
// maximum is raised to first.
func SetupTimeout(first, most time.Duration) Option {
	return func(c *Config) {
		c.SetupTimeout = cmp.Or(first, c.SetupTimeout)
		c.SetupTimeoutMax = cmp.Or(most, max(c.SetupTimeoutMax, first))
	}
}

// AutoCreateTopics lets metadata requests create topics (allow.auto.create.topics).
func AutoCreateTopics(on bool) Option { return func(c *Config) { c.AutoCreateTopics = on } }

// MemoryBudget limits the total memory that the producers and consumers of this client hold, in bytes. Zero means no
// budget.
//
// If GOMEMLIMIT is below 768 MiB, the default is a third of it, and at least 8 MiB. Otherwise there is no budget by
// default. Such a derived budget keeps consumers from working far ahead, and stops nothing. Producers keep their
// buffer.memory. The budget grows by each consumer.SetAside, by open deliveries, and by records that are stuck.
func MemoryBudget(bytes int64) Option {
	return func(c *Config) { c.MemoryBudget, c.derivedBudget = bytes, 0 }
}

// PushMetrics lets the client push the metrics that the cluster subscribes to (enable.metrics.push). It is on by
// default.
func PushMetrics(on bool) Option { return func(c *Config) { c.PushMetrics = on } }

// Logger sets the logger of the client and of everything that uses it. A nil logger turns logging off. Without this
// option, warnings go to slog.Default.
func Logger(l *slog.Logger) Option {
	if l == nil {
		l = slog.New(slog.DiscardHandler)
	}
	return func(c *Config) { c.Logger = l }
}

// OnBatch adds a function that is called for each record batch that a broker has acknowledged, and for each batch that
// a consumer begins to read. Use it for metrics by topic. Several goroutines may call f concurrently. f must not block,
// and must not call the client or anything that uses the client.
func OnBatch(f func(BatchEvent)) Option {
	return func(c *Config) {
		if f != nil {
			c.OnBatch = append(c.OnBatch, f)
		}
	}
}

// MaxVersion sets the highest version that the client uses for one request type. Use it if a broker advertises versions
// that it does not implement. The client then acts as if the brokers supported no later version. With -1, it acts as if
// they did not support the request at all. Groups and transactions fall back to their older protocols if the newer ones
// need a version above the limit.
func MaxVersion(key wire.Key, version int16) Option {
	return func(c *Config) {
		limits := map[wire.Key]int16{}
		maps.Copy(limits, c.MaxVersions) // a Config that this one was copied from keeps its own
		limits[key] = version
		c.MaxVersions = limits
	}
}

// Observe adds an observer. A nil observer is ignored. If you add several, each is called in turn.
func Observe(o Observer) Option {
	return func(c *Config) {
		if o != nil {
			c.Observers = append(c.Observers, o)
		}
	}
}

// Jitter sets the random seed for the back-offs of connecting, producing, fetching and group membership, so that those
// delays repeat in tests. The seed does not affect the retries of a handler, the pauses of Pipe and Transform, or admin
// calls. Zero means a random seed.
func Jitter(seed uint64) Option { return func(c *Config) { c.Seed = seed } }
