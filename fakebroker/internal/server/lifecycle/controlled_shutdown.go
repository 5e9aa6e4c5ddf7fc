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

// shutdown is how a broker leaves the cluster, once. It is no sync.Once: leaving takes seconds, and nobody waits that long for a mutex.
type shutdown struct {
	begun   atomic.Bool
	over    chan struct{}
	err     error           // set before over is closed
	active  context.Context // ends by abandon
	abandon context.CancelFunc
}

// Leave takes the broker out of the cluster: the log then says that it stopped on purpose, which the next start builds on. Close does
// the same first; more calls wait for the first one. Whoever stops several nodes has all of them leave before the first one is closed.
func (m *Manager) Leave() error {
	d := &m.shutdown
	if d.begun.CompareAndSwap(false, true) {
		d.err = m.leave(d.active)
		close(d.over)
	}
	<-d.over
	return d.err
}

// Abandon is Leave without asking a controller: there is none, or the broker is killed. It ends a Leave that waits for one.
func (m *Manager) Abandon() {
	m.shutdown.abandon()
	_ = m.Leave() // Close returns the error
}

func (m *Manager) leave(active context.Context) error {
	epoch := m.meta.BrokerEpoch()
	if epoch == 0 { // it has never been a part of it
		return nil
	}
	ctx := active
	if m.member.Alone {
		m.leaving.Store(true) // there is nothing to follow any more
	} else {
		m.heartbeater.stop()
		<-m.heartbeater.done
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, 2*m.meta.Millis("broker.session.timeout.ms")) // another one may have to be taken for dead first
		defer cancel()
	}
	for round := 1; active.Err() == nil; round++ {
		read, hb := m.driver.Read(), m.heartbeat(epoch)
		hb.WantShutDown = true
		resp, err := m.member.Propose(ctx, hb)
		if active.Err() != nil || errors.Is(err, channel.ErrClosed) { // or the node knows that no controller is left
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
		if code := errcode.Code(result.ErrorCode); !m.isTemporary(code) && (result.ShouldShutDown || code != errcode.None) {
			return code.Err()
		}
		if m.member.Alone {
			if round == 1 {
				continue // it has led something until now
			}
			return nil // the metadata knows of other brokers, and there are none
		}
		_ = m.backoffUntilChange(ctx, read) // others have to take over first
	}
	return nil
}

// Leaving reports whether a single node has begun to leave. From then on it need not apply metadata or retry requests.
func (m *Manager) Leaving() bool { return m.leaving.Load() }
