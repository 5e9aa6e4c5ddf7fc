package client

import (
	"context"
	"log/slog"
)

// warnings is a log handler that drops records below the warning level. It is used when no logger is set.
type warnings struct{ to slog.Handler }

func (w warnings) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && w.to.Enabled(ctx, level)
}
func (w warnings) Handle(ctx context.Context, r slog.Record) error { return w.to.Handle(ctx, r) }
func (w warnings) WithAttrs(attrs []slog.Attr) slog.Handler        { return warnings{w.to.WithAttrs(attrs)} }
func (w warnings) WithGroup(name string) slog.Handler              { return warnings{w.to.WithGroup(name)} }
