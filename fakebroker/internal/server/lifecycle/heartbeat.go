package lifecycle

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// heartbeat returns a heartbeat with this broker's metadata offset.
func (m *Manager) heartbeat(epoch int64) *message.BrokerHeartbeatRequest {
	hb := message.NewBrokerHeartbeatRequest()
	hb.BrokerId, hb.BrokerEpoch = m.meta.NodeID, epoch
	hb.CurrentMetadataOffset, _ = m.driver.Image().Offset()
	return hb
}

// heartbeater controls the goroutine that sends heartbeats.
type heartbeater struct {
	ctx  context.Context // ends when stop is called
	stop context.CancelFunc
	done chan struct{}
	soon chan struct{} // capacity 1: send the next heartbeat now
}

// StartHeartbeats sends heartbeats in the background until Leave. A single node needs none.
func (m *Manager) StartHeartbeats() error {
	m.heartbeater.ctx, m.heartbeater.stop = context.WithCancel(context.Background())
	m.heartbeater.done, m.heartbeater.soon = make(chan struct{}), make(chan struct{}, 1)
	if err := m.driver.Follow(m.heartbeatOnChange); err != nil {
		m.heartbeater.stop()
		close(m.heartbeater.done)
		return err
	}
	go m.sendHeartbeats() // Leave ends it
	return nil
}

// heartbeatOnChange sends a heartbeat early when a broker's state changes. A broker in controlled shutdown waits until
// the heartbeats of all others show that they know the new leaders.
func (m *Manager) heartbeatOnChange(_ *image.Image, delta *image.Delta) {
	if len(delta.Brokers()) > 0 {
		select {
		case m.heartbeater.soon <- struct{}{}:
		default:
		}
	}
}

// sendHeartbeats sends heartbeats, one at a time, until Leave.
func (m *Manager) sendHeartbeats() {
	defer close(m.heartbeater.done)
	every := time.NewTicker(m.meta.Millis("broker.heartbeat.interval.ms"))
	defer every.Stop()
	for {
		select {
		case <-every.C:
		case <-m.heartbeater.soon:
		case <-m.heartbeater.ctx.Done():
			return
		}
		resp, err := m.member.Propose(m.heartbeater.ctx, m.heartbeatWithDirs())
		if m.heartbeater.ctx.Err() != nil {
			return
		}
		if err == nil {
			err = errcode.Code(resp.(*message.BrokerHeartbeatResponse).ErrorCode).Err()
		}
		if err != nil {
			m.log.Warn("the active controller has not taken a heartbeat", "err", err)
		}
	}
}

// heartbeatWithDirs returns a heartbeat that lists the failed and the cordoned log dirs.
func (m *Manager) heartbeatWithDirs() *message.BrokerHeartbeatRequest {
	hb := m.heartbeat(m.meta.BrokerEpoch())
	hb.CordonedLogDirs = []wire.UUID{}
	for _, d := range m.opts.Storage.Dirs() {
		switch {
		case d.ID.IsZero():
		case d.Err != nil:
			hb.OfflineLogDirs = append(hb.OfflineLogDirs, d.ID)
		case d.Cordoned:
			hb.CordonedLogDirs = append(hb.CordonedLogDirs, d.ID)
		}
	}
	return hb
}

// ReportLogDirs sends the state of the log dirs to the controller at once, without waiting. If that fails, the next
// heartbeat carries it.
func (m *Manager) ReportLogDirs() {
	hb := m.heartbeatWithDirs()
	if hb.BrokerEpoch == 0 {
		return
	}
	m.member.Controller.Submit(hb, func(_ message.Response, err error) {
		if err != nil {
			m.log.Error("the controller does not know which log dirs can be used", "err", err)
		}
	})
}
