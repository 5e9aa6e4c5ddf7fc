package lifecycle

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// heartbeat says how far this broker has read the metadata.
func (m *Manager) heartbeat(epoch int64) *message.BrokerHeartbeatRequest {
	beat := message.NewBrokerHeartbeatRequest()
	beat.BrokerId, beat.BrokerEpoch = m.meta.NodeID, epoch
	beat.CurrentMetadataOffset, _ = m.driver.Image().Offset()
	return beat
}

// pulse keeps the active controller from taking this broker for dead.
type pulse struct {
	ctx  context.Context // ends by stop
	stop context.CancelFunc
	done chan struct{}
	soon chan struct{} // one slot: the next heartbeat is due
}

// StartHeartbeats sends heartbeats in the background until Leave. A single node needs none.
func (m *Manager) StartHeartbeats() error {
	m.pulse.ctx, m.pulse.stop = context.WithCancel(context.Background())
	m.pulse.done, m.pulse.soon = make(chan struct{}), make(chan struct{}, 1)
	if err := m.driver.Follow(m.beatSoon); err != nil {
		m.pulse.stop()
		close(m.pulse.done)
		return err
	}
	go m.keepPulse() // ends by leave
	return nil
}

// beatSoon is told of new metadata. A broker that stops waits until all others know who takes over, and they say so by heartbeats.
func (m *Manager) beatSoon(_ *image.Image, delta *image.Delta) {
	if len(delta.Brokers()) > 0 {
		select {
		case m.pulse.soon <- struct{}{}:
		default:
		}
	}
}

// keepPulse sends heartbeats until leave, one after the other.
func (m *Manager) keepPulse() {
	defer close(m.pulse.done)
	every := time.NewTicker(m.meta.Millis("broker.heartbeat.interval.ms"))
	defer every.Stop()
	for {
		select {
		case <-every.C:
		case <-m.pulse.soon:
		case <-m.pulse.ctx.Done():
			return
		}
		resp, err := m.member.Propose(m.pulse.ctx, m.heartbeatWithDirs())
		if m.pulse.ctx.Err() != nil {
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

// heartbeatWithDirs says which log dirs have failed since the broker registered, and which take no new replicas.
func (m *Manager) heartbeatWithDirs() *message.BrokerHeartbeatRequest {
	beat := m.heartbeat(m.meta.BrokerEpoch())
	beat.CordonedLogDirs = []wire.UUID{}
	for _, d := range m.opts.Storage.Dirs() {
		switch {
		case d.ID.IsZero():
		case d.Err != nil:
			beat.OfflineLogDirs = append(beat.OfflineLogDirs, d.ID)
		case d.Cordoned:
			beat.CordonedLogDirs = append(beat.CordonedLogDirs, d.ID)
		}
	}
	return beat
}

// ReportLogDirs tells the controller of the log dirs at once. If that fails, the next heartbeat does.
func (m *Manager) ReportLogDirs() {
	beat := m.heartbeatWithDirs()
	if beat.BrokerEpoch == 0 {
		return
	}
	m.member.Controller.Submit(beat, func(_ message.Response, err error) {
		if err != nil {
			m.log.Error("the controller does not know which log dirs can be used", "err", err)
		}
	})
}
