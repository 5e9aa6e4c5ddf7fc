package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A broker takes part in the cluster as long as the active controller says so, wherever that is:
//
//	BrokerRegistration ──► epoch, fenced ──► own metadata has come so far ──► BrokerHeartbeat ──► unfenced: it leads
//	                                                     BrokerHeartbeat (wants to shut down) ──► it leads nothing, and stops

// catchUp waits until this node has read all metadata that is committed now. Which logs there are and how they are kept follows from
// it.
func (b *Broker) catchUp(ctx context.Context) error {
	if b.member.Alone {
		return nil
	}
	req := message.NewDescribeQuorumRequest()
	req.Topics = []message.DescribeQuorumRequestTopicData{{TopicName: storage.MetadataTopic, Partitions: []message.DescribeQuorumRequestPartitionData{{}}}}
	const key = "initial.broker.registration.timeout.ms"
	ctx, cancel := context.WithTimeoutCause(ctx, b.millis(key),
		fmt.Errorf("%w: no answer from an active controller within %s (%s): most of the controllers have to run", errcode.RequestTimedOut, b.millis(key), key))
	defer cancel()
	for {
		read := b.driver.Read()
		resp, err := b.Propose(ctx, req)
		if errors.Is(err, errcode.RequestTimedOut) && ctx.Err() == nil {
			continue
		}
		if err != nil {
			return err
		}
		answer := resp.(*message.DescribeQuorumResponse)
		if code := errcode.Code(answer.ErrorCode); code != errcode.None || len(answer.Topics) == 0 || len(answer.Topics[0].Partitions) == 0 {
			return fmt.Errorf("the active controller does not describe the quorum: %w", code)
		}
		if committed := answer.Topics[0].Partitions[0].HighWatermark; committed >= 0 {
			return b.driver.Await(ctx, func() bool { return b.driver.Read() >= committed })
		}
		if err := b.pauseForNews(ctx, read); err != nil { // it leads since a moment ago, and does not know yet
			return err
		}
	}
}

// again is how long a broker waits before it repeats a request that the controller does not grant yet.
const again = 20 * time.Millisecond

// register registers this broker and waits until it may lead. Its first published image then has all that it leads: it takes over
// each partition once, and coordinators read their logs once.
func (b *Broker) register(ctx context.Context) (epoch int64, err error) {
	req := b.registration()
	for {
		resp, err := b.Propose(ctx, req)
		if err != nil {
			return 0, err
		}
		answer := resp.(*message.BrokerRegistrationResponse)
		if epoch = answer.BrokerEpoch; answer.ErrorCode == 0 {
			break
		}
		// The controller still waits for the broker that this node was before, until broker.session.timeout.ms have passed.
		if code := errcode.Code(answer.ErrorCode); code != errcode.DuplicateBrokerRegistration && !b.passes(code) {
			return 0, fmt.Errorf("registration of broker %d: %w", b.opts.NodeID, code)
		}
		if b.opts.Duplicate != nil {
			b.opts.Duplicate()
		}
		if err := pause(ctx); err != nil {
			return 0, err
		}
	}
	// The epoch is the offset of the registration. The controller asks for metadata up to there before it lets a broker lead.
	if err := b.driver.Await(ctx, func() bool { known, _ := b.driver.Image().Offset(); return known >= epoch }); err != nil {
		return 0, err
	}
	for {
		beat := b.heartbeat(epoch)
		beat.CordonedLogDirs = []wire.UUID{}
		resp, err := b.Propose(ctx, beat)
		if err != nil {
			return 0, err
		}
		answer := resp.(*message.BrokerHeartbeatResponse)
		code := errcode.Code(answer.ErrorCode)
		if code != errcode.None && !b.passes(code) {
			return 0, fmt.Errorf("heartbeat of broker %d: %w", b.opts.NodeID, code)
		}
		if code == errcode.None && !answer.IsFenced {
			if err := b.awaitUnfenced(ctx, epoch); !errors.Is(err, errHeartbeatDue) {
				return epoch, err
			}
		}
		if err := pause(ctx); err != nil { // the metadata has not come as far as the registration
			return 0, err
		}
	}
}

var errHeartbeatDue = errors.New("the next heartbeat is due")

// awaitUnfenced waits until this broker's own metadata says that it may lead, but not beyond the next heartbeat: the controller may
// have fenced it again meanwhile.
func (b *Broker) awaitUnfenced(ctx context.Context, epoch int64) error {
	ctx, cancel := context.WithTimeoutCause(ctx, b.millis("broker.heartbeat.interval.ms"), errHeartbeatDue)
	defer cancel()
	return b.driver.Await(ctx, func() bool {
		me := b.driver.Image().Broker(b.opts.NodeID)
		return me != nil && me.Epoch == epoch && !me.Fenced
	})
}

// passes reports whether a start or a stop waits for the end of a refusal: another node is the active controller, and cannot write.
func (b *Broker) passes(code errcode.Code) bool {
	return code == errcode.KafkaStorageError && b.driver.Quorum().Leader().LeaderID != b.opts.NodeID
}

// pauseForNews is pause, but ends when more of the metadata is known than had been read before.
func (b *Broker) pauseForNews(ctx context.Context, read int64) error {
	news, cancel := context.WithTimeout(ctx, again)
	defer cancel()
	_ = b.driver.Await(news, func() bool { return b.driver.Read() > read })
	return context.Cause(ctx)
}

func pause(ctx context.Context) error {
	timer := time.NewTimer(again)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (b *Broker) registration() *message.BrokerRegistrationRequest {
	req := message.NewBrokerRegistrationRequest()
	req.BrokerId, req.ClusterId, req.IncarnationId = b.opts.NodeID, b.clusterID(), b.opts.NewUUID()
	if last := b.driver.Image().Broker(b.opts.NodeID); last != nil && b.opts.Resumes {
		req.IncarnationId = last.IncarnationID
	}
	req.Rack, req.LogDirs, req.PreviousBrokerEpoch = b.opts.Rack, b.onlineDirs(), b.storage.PreviousBrokerEpoch()
	for i := range b.opts.Listeners {
		l := &b.opts.Listeners[i]
		req.Listeners = append(req.Listeners, message.BrokerRegistrationRequestListener{Name: l.Name, Host: l.Host, Port: uint16(l.Port), SecurityProtocol: int16(l.Protocol())})
	}
	for _, f := range image.SupportedFeatures() {
		req.Features = append(req.Features, message.BrokerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	return req
}
