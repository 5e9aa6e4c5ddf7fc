package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// shutdown makes the controlled shutdown run once. It is not a sync.Once, because it can take seconds, and no goroutine
// may wait that long for a mutex.
type shutdown struct {
	begun   atomic.Bool
	over    chan struct{}
	err     error           // set before over is closed
	active  context.Context // ends when abandon is called
	abandon context.CancelFunc
}

// Leave runs the controlled shutdown. The metadata log then records a clean stop, which the next start relies on.
// Further calls wait for the first one. To stop several nodes, call Leave on all of them before closing any.
func (m *Manager) Leave() error {
	d := &m.shutdown
	if d.begun.CompareAndSwap(false, true) {
		d.err = m.leave(d.active)
		close(d.over)
	}
	<-d.over
	return d.err
}

// Abandon is Leave without contacting a controller, for when none is left or the broker is killed. It also ends a Leave
// that is waiting for one.
func (m *Manager) Abandon() {
	m.shutdown.abandon()
	_ = m.Leave() // the later Close returns the error
}

func (m *Manager) leave(active context.Context) error {
	epoch := m.meta.BrokerEpoch()
	if epoch == 0 { // never registered
		return nil
	}
	ctx := active
	if m.member.Alone {
		m.leaving.Store(true) // later images need not be applied
	} else {
		m.heartbeater.stop()
		<-m.heartbeater.done
		var cancel context.CancelFunc
		// Another broker may have to be fenced first.
		ctx, cancel = context.WithTimeout(ctx, 2*m.meta.Millis("broker.session.timeout.ms"))
		defer cancel()
	}
	for round := 1; active.Err() == nil; round++ {
		read, hb := m.driver.Read(), m.heartbeat(epoch)
		hb.WantShutDown = true
		resp, err := m.member.Propose(ctx, hb)
		if active.Err() != nil || errors.Is(err, channel.ErrClosed) { // or no controller is left
			return nil
		}
		if ctx.Err() != nil {
			m.log.Warn("no controller has let this broker go: others take over when they miss its heartbeats (broker.session.timeout.ms)")
			return nil
		}
		if err != nil {
			return fmt.Errorf("leave the cluster: %w", err)
		}
		result := resp.(*message.BrokerHeartbeatResponse)
		if code := errcode.Code(result.ErrorCode); !m.isTemporary(code) &&
			(result.ShouldShutDown || code != errcode.None) {
			return code.Err()
		}
		if m.member.Alone {
			if round == 1 {
				continue // the first heartbeat only gives up its leaderships
			}
			return nil // the metadata lists other brokers, but none runs
		}
		_ = m.backoffUntilChange(ctx, read) // other brokers must take over first
	}
	return nil
}

// Leaving reports whether a single node has begun to leave. From then on it need not apply metadata or retry requests.
func (m *Manager) Leaving() bool { return m.leaving.Load() }
