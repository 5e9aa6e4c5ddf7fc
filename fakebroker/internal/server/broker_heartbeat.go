package server

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// heartbeat says how far this broker has read the metadata.
func (b *Broker) heartbeat(epoch int64) *message.BrokerHeartbeatRequest {
	beat := message.NewBrokerHeartbeatRequest()
	beat.BrokerId, beat.BrokerEpoch = b.opts.NodeID, epoch
	beat.CurrentMetadataOffset, _ = b.driver.Image().Offset()
	return beat
}

// pulse keeps the active controller from taking this broker for dead.
type pulse struct {
	ctx  context.Context // ends by stop
	stop context.CancelFunc
	done chan struct{}
	soon chan struct{} // one slot: the next heartbeat is due
}

// beatSoon is told of new metadata. A broker that stops waits until all others know who takes over, and they say so by heartbeats.
func (b *Broker) beatSoon(_ *image.Image, delta *image.Delta) {
	if len(delta.Brokers()) > 0 {
		select {
		case b.pulse.soon <- struct{}{}:
		default:
		}
	}
}

// keepPulse sends heartbeats until leave, one after the other.
func (b *Broker) keepPulse() {
	defer close(b.pulse.done)
	every := time.NewTicker(b.millis("broker.heartbeat.interval.ms"))
	defer every.Stop()
	for {
		select {
		case <-every.C:
		case <-b.pulse.soon:
		case <-b.pulse.ctx.Done():
			return
		}
		resp, err := b.Propose(b.pulse.ctx, b.heartbeatWithDirs())
		if b.pulse.ctx.Err() != nil {
			return
		}
		if err == nil {
			err = errcode.Code(resp.(*message.BrokerHeartbeatResponse).ErrorCode).Err()
		}
		if err != nil {
			b.log.Warn("the active controller has not taken a heartbeat", "err", err)
		}
	}
}

// heartbeatWithDirs says which log dirs have failed since the broker registered, and which take no new replicas.
func (b *Broker) heartbeatWithDirs() *message.BrokerHeartbeatRequest {
	beat := b.heartbeat(b.epoch.Load())
	beat.CordonedLogDirs = []wire.UUID{}
	for _, d := range b.storage.Dirs() {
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

// reportDirs tells the controller of the log dirs at once. If that fails, the next heartbeat does.
func (b *Broker) reportDirs() {
	beat := b.heartbeatWithDirs()
	if beat.BrokerEpoch == 0 {
		return
	}
	b.controller.Submit(beat, func(_ message.Response, err error) {
		if err != nil {
			b.log.Error("the controller does not know which log dirs can be used", "err", err)
		}
	})
}
