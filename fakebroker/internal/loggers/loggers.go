// Package loggers gives each part of a node a named logger whose level can change at run time (KIP-412). The names are
// those of the matching classes in Apache Kafka, so that its runbooks apply:
//
//	kafka-configs --alter --entity-type broker-loggers --entity-name 1 --add-config kafka.network.SocketServer=DEBUG
//
// A logger without its own level inherits that of root. Root starts at the level of the node's slog.Logger.
package loggers

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/wire/text"
)

// Root is the name of the logger whose level the others inherit.
const Root = "root"

// The names, as Apache Kafka has them.
const (
	Requests     = "kafka.server.KafkaApis"
	Network      = "kafka.network.SocketServer"
	Logs         = "org.apache.kafka.storage.internals.log.LogManager"
	Authorizer   = "kafka.authorizer.logger"
	Groups       = "org.apache.kafka.coordinator.group.GroupCoordinatorService"
	Transactions = "org.apache.kafka.coordinator.transaction.TransactionCoordinator"
	Controller   = "org.apache.kafka.controller.QuorumController"
	Raft         = "org.apache.kafka.raft.KafkaRaftClient"
	Channel      = "org.apache.kafka.clients.NetworkClient"
)

var names = []string{Requests, Network, Logs, Authorizer, Groups, Transactions, Controller, Raft, Channel}

// Set holds the loggers of one node. It is safe for concurrent use.
type Set struct {
	base   slog.Handler
	levels map[string]*atomic.Pointer[slog.Level] // by name; a nil level inherits. The map never changes.
}

// A handler is the slog.Handler of one named logger.
type handler struct {
	slog.Handler
	set   *Set
	level *atomic.Pointer[slog.Level]
}

// New returns a root logger that writes to l. If l came from New or Named, it returns l.
func New(l *slog.Logger) *slog.Logger {
	if _, ok := l.Handler().(handler); ok {
		return l
	}
	s := &Set{base: l.Handler(), levels: map[string]*atomic.Pointer[slog.Level]{Root: new(atomic.Pointer[slog.Level])}}
	for _, name := range names {
		s.levels[name] = new(atomic.Pointer[slog.Level])
	}
	return slog.New(handler{l.Handler(), s, s.levels[Root]})
}

// Named returns the logger with the given name from l's set. If l did not come from New or Named, it returns l.
func Named(l *slog.Logger, name string) *slog.Logger {
	h, ok := l.Handler().(handler)
	if !ok {
		return l
	}
	h.level = h.set.levels[name]
	return slog.New(h)
}

// Of returns the set that a logger belongs to.
func Of(l *slog.Logger) *Set { return New(l).Handler().(handler).set }

// Enabled implements slog.Handler. A level that was set overrides that of the wrapped handler.
func (h handler) Enabled(ctx context.Context, l slog.Level) bool {
	for _, set := range []*atomic.Pointer[slog.Level]{h.level, h.set.levels[Root]} {
		if level := set.Load(); level != nil {
			return l >= *level
		}
	}
	return h.Handler.Enabled(ctx, l)
}

// Handle implements slog.Handler. It escapes the message, which may contain a name that a client chose. The handlers of
// log/slog quote attributes, but that of slog.Default prints a message as it is.
func (h handler) Handle(ctx context.Context, r slog.Record) error {
	r.Message = text.Escape(r.Message)
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	h.Handler = h.Handler.WithAttrs(attrs)
	return h
}

// WithGroup implements slog.Handler.
func (h handler) WithGroup(name string) slog.Handler {
	h.Handler = h.Handler.WithGroup(name)
	return h
}

// A namedLevel maps a Log4j level name to a slog level.
type namedLevel struct {
	name  string
	level slog.Level
}

// levels lists Apache Kafka's log levels, lowest first.
var levels = []namedLevel{{"TRACE", slog.LevelDebug - 4}, {"DEBUG", slog.LevelDebug}, {"INFO", slog.LevelInfo},
	{"WARN", slog.LevelWarn}, {"ERROR", slog.LevelError}, {"FATAL", slog.LevelError + 4}}

// Names returns the names of all loggers, root first.
func (s *Set) Names() []string {
	return append([]string{Root}, slices.DeleteFunc(slices.Sorted(maps.Keys(s.levels)), func(n string) bool { return n == Root })...)
}

// Exists reports whether a logger has that name.
func (s *Set) Exists(name string) bool { return s.levels[name] != nil }

// Valid reports whether level is the name of a log level.
func Valid(level string) bool {
	return slices.ContainsFunc(levels, func(w namedLevel) bool { return w.name == level })
}

// Level returns the lowest level that a logger lets through, or OFF.
func (s *Set) Level(name string) string {
	h := handler{s.base, s, s.levels[name]}
	for _, l := range levels {
		if h.Enabled(context.Background(), l.level) {
			return l.name
		}
	}
	return "OFF"
}

// Change sets a logger's level. With "" the logger inherits from root again. The name and the level must exist.
func (s *Set) Change(name, level string) {
	var to *slog.Level
	for i := range levels {
		if levels[i].name == level {
			to = &levels[i].level
		}
	}
	s.levels[name].Store(to)
}
