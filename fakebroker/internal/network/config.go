package network

import (
	"crypto/tls"
	"log/slog"
	"net"
	"time"
)

// Config holds the limits of a SocketServer. Every field must be set; Defaults gives Apache Kafka's values.
type Config struct {
	IOThreads           int            // num.io.threads: handlers that run at the same time
	QueuedMaxRequests   int            // queued.max.requests: frames that wait for a handler
	QueuedMaxBytes      int64          // queued.max.request.bytes: memory of frames beyond 16 KiB a connection (ours: 128 MiB)
	RequestMaxBytes     int32          // socket.request.max.bytes
	LoginMaxBytes       int32          // sasl.server.max.receive.size: frames before a connection has authenticated
	SendBufferBytes     int            // socket.send.buffer.bytes; -1 = the system's
	ReceiveBufferBytes  int            // socket.receive.buffer.bytes; -1 = the system's
	MaxIdle             time.Duration  // connections.max.idle.ms
	MaxConnections      int            // max.connections (ours: 10,000)
	MaxConnectionsPerIP int            // max.connections.per.ip (ours: 1,000)
	CountLoopback       bool           // apply MaxConnectionsPerIP to loopback peers too
	PerIP               map[string]int // max.connections.per.ip.overrides, by address
	HandshakeTimeout    time.Duration  // for TLS; Kafka has only the idle limit (ours: 10 s)
	WriteTimeout        time.Duration  // for a peer that stops reading; Kafka has none (ours: 60 s)
	Logger              *slog.Logger
	// Refused is called when the server closes a connection because of an error or a limit. It may be nil.
	Refused func(listener string, reason error)
	// Arrive enforces connection rate quotas. It is called for each new connection; ip is empty for in-memory ones. The
	// listener waits for pause before it accepts the next connection. If refuse is not 0, this connection is closed
	// after that time. With a nil Arrive the rate is unlimited.
	Arrive func(listener, ip string, now time.Time) (pause, refuse time.Duration)
}

// Defaults returns Apache Kafka's defaults, and ours where it has no limit.
func Defaults() Config {
	return Config{
		IOThreads:           8,
		QueuedMaxRequests:   500,
		QueuedMaxBytes:      128 << 20,
		RequestMaxBytes:     100 << 20,
		LoginMaxBytes:       512 << 10,
		SendBufferBytes:     -1,
		ReceiveBufferBytes:  -1,
		MaxIdle:             10 * time.Minute,
		MaxConnections:      10_000,
		MaxConnectionsPerIP: 1_000,
		HandshakeTimeout:    10 * time.Second,
		WriteTimeout:        time.Minute,
		Logger:              slog.New(slog.DiscardHandler),
	}
}

// A Listener is a named source of connections. The SocketServer closes it.
type Listener struct {
	Name     string // the listener name, such as PLAINTEXT
	Listener net.Listener
	TLS      *tls.Config // nil = plain
	Auth     bool        // the listener requires SASL, which the Handler enforces
}
