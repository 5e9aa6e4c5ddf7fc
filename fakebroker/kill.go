package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Kill ends the named brokers, or all, as kill -9 does. Connections break, and a broker may have applied requests
// without responding. Written data remains, also in memory, and Restart starts the brokers again. Kill does nothing to
// stopped brokers, and ends those that are still stopping.
//
// The controller notices the missing heartbeats after broker.session.timeout.ms, by default 9 s, and elects new
// leaders. Until then clients cannot use the partitions that the killed broker led.
func (k *Cluster) Kill(ctx context.Context, brokers ...int32) error {
	return k.exclusive(ctx, brokers, func(all []*broker) error { return k.kill(ctx, all, ErrStopped) })
}

// kill implements Kill. The caller must hold the brokers' life locks.
func (k *Cluster) kill(ctx context.Context, all []*broker, why error) error {
	for _, b := range all {
		b.mu.Lock()
		n := reveal[node.Node](b.node)
		b.mu.Unlock()
		if n == nil && b.ending != nil {
			n = reveal[node.Node](b.ending.node) // a Stop that takes too long
		}
		if n != nil {
			b.killed.Store(true)
			b.wakeDisk() // a paused disk would block the kill
			b.process.Kill(n.Cut)
			k.net.pause(b.id, false) // only now, so that it reads nothing that was sent during a Pause
			k.disk.kill(b.id)
			if d := n.Metadata(); d != nil {
				d.EndsWithAll() // it cannot hand over the leadership
			}
			if k.settings.several() {
				n.Metadata().Quorum().GiveUp() // a Stop may wait for the next controller
				n.Broker().Abandon()
			}
		}
	}
	return k.stop(ctx, all, why)
}

// halt kills a broker after a fatal error, as Apache Kafka halts itself. It does not wait.
func (b *broker) halt(p *vfs.Process, why error) {
	go func() { // ends with the broker
		all := []*broker{b}
		release, _ := hold(context.Background(), all)
		defer release()
		if _, err := serverOf(b); !errors.Is(err, ErrStopped) && b.process == p {
			_ = b.k.kill(context.Background(), all, haltError{why})
		}
	}()
}

// haltError is ErrStopped with the fatal error that stopped the broker.
type haltError struct{ why error }

func (e haltError) Error() string {
	return fmt.Sprintf("%v: it has stopped by itself: %v", ErrStopped, e.why)
}
func (e haltError) Unwrap() []error { return []error{ErrStopped, e.why} }

// mutableHandler is a log handler that drops all records while off is set.
type mutableHandler struct {
	slog.Handler
	off *atomic.Bool
}

// Enabled implements slog.Handler.
func (m mutableHandler) Enabled(ctx context.Context, l slog.Level) bool {
	return !m.off.Load() && m.Handler.Enabled(ctx, l)
}

// Handle implements slog.Handler.
func (m mutableHandler) Handle(ctx context.Context, r slog.Record) error {
	if m.off.Load() {
		return nil
	}
	return m.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (m mutableHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return mutableHandler{m.Handler.WithAttrs(attrs), m.off}
}

// WithGroup implements slog.Handler.
func (m mutableHandler) WithGroup(name string) slog.Handler {
	return mutableHandler{m.Handler.WithGroup(name), m.off}
}
