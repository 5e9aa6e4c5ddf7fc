package client

import (
	"context"
	"log/slog"

	"github.com/ottla-kafka/ottla/wire/text"
)

// warnings is a log handler that drops records below the warning level. It is used when no logger is set.
type warnings struct{ slog.Handler }

func (w warnings) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && w.Handler.Enabled(ctx, level)
}

func (w warnings) WithAttrs(attrs []slog.Attr) slog.Handler {
	return warnings{w.Handler.WithAttrs(attrs)}
}

func (w warnings) WithGroup(name string) slog.Handler {
	return warnings{w.Handler.WithGroup(name)}
}

// escapingHandler escapes messages, which may contain names and texts from a broker. The handlers of log/slog quote
// attributes, but that of slog.Default prints a message as it is.
type escapingHandler struct{ slog.Handler }

func (h escapingHandler) Handle(ctx context.Context, r slog.Record) error {
	r.Message = text.Escape(r.Message)
	return h.Handler.Handle(ctx, r)
}

func (h escapingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return escapingHandler{h.Handler.WithAttrs(attrs)}
}

func (h escapingHandler) WithGroup(name string) slog.Handler {
	return escapingHandler{h.Handler.WithGroup(name)}
}
