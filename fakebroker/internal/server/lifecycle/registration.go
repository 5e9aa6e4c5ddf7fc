package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Options configure a Manager. Rack and Duplicate may be nil.
type Options struct {
	Metadata   *cluster.Metadata
	Membership *cluster.Membership
	Storage    *storage.Manager
	Logger     *slog.Logger
	Listeners  []message.BrokerRegistrationRequestListener
	Rack       *string
	NewUUID    func() wire.UUID
	// OnlineDirs returns the ids of the log dirs that have not failed.
	OnlineDirs func() []wire.UUID
	// Resumes registers with the incarnation id of the last registration, which keeps the broker epoch.
	Resumes bool
	// Duplicate is called each time the controller rejects the registration and it will be retried.
	Duplicate func()
}

// Manager registers a broker, sends its heartbeats and runs its controlled shutdown.
type Manager struct {
	opts   Options
	meta   *cluster.Metadata
	member *cluster.Membership
	driver *driver.Driver
	log    *slog.Logger

	heartbeater heartbeater // unused on a single node
	shutdown    shutdown
	leaving     atomic.Bool
}

// New returns a manager that has sent nothing yet.
func New(o Options) *Manager {
	m := &Manager{opts: o, meta: o.Metadata, member: o.Membership, driver: o.Membership.Metadata, log: o.Logger}
	m.shutdown.over = make(chan struct{})
	m.shutdown.active, m.shutdown.abandon = context.WithCancel(context.Background())
	return m
}

// CatchUp waits until this node has read all metadata that is committed now. The broker needs it to know which logs to
// load, and with which configs.
func (m *Manager) CatchUp(ctx context.Context) error {
	if m.member.Alone {
		return nil
	}
	req := message.NewDescribeQuorumRequest()
	req.Topics = []message.DescribeQuorumRequestTopicData{{TopicName: storage.MetadataTopic,
		Partitions: []message.DescribeQuorumRequestPartitionData{{}}}}
	const key = "initial.broker.registration.timeout.ms"
	ctx, cancel := context.WithTimeoutCause(ctx, m.meta.Millis(key),
		fmt.Errorf("%w: no response from an active controller within %s (%s): most of the controllers have to run",
			errcode.RequestTimedOut, m.meta.Millis(key), key))
	defer cancel()
	for {
		read := m.driver.Read()
		resp, err := m.member.Propose(ctx, req)
		if errors.Is(err, errcode.RequestTimedOut) && ctx.Err() == nil {
			continue
		}
		if err != nil {
			return err
		}
		result := resp.(*message.DescribeQuorumResponse)
		if code := errcode.Code(result.ErrorCode); code != errcode.None || len(result.Topics) == 0 ||
			len(result.Topics[0].Partitions) == 0 {
			return fmt.Errorf("the active controller does not describe the quorum: %w", code)
		}
		if committed := result.Topics[0].Partitions[0].HighWatermark; committed >= 0 {
			return m.driver.Await(ctx, func() bool { return m.driver.Read() >= committed })
		}
		if err := m.backoffUntilChange(ctx, read); err != nil { // a new leader does not know its high watermark yet
			return err
		}
	}
}

// retryBackoff is the wait before a request that the controller has not granted is repeated.
const retryBackoff = 20 * time.Millisecond

// Register registers this broker, waits until it is unfenced, and returns its broker epoch. The first image that it
// applies then has all its leaderships, so each partition changes its role once and each coordinator loads once.
func (m *Manager) Register(ctx context.Context) (epoch int64, err error) {
	req := m.registration()
	for {
		resp, err := m.member.Propose(ctx, req)
		if err != nil {
			return 0, err
		}
		result := resp.(*message.BrokerRegistrationResponse)
		epoch = result.BrokerEpoch
		if result.ErrorCode == 0 {
			break
		}
		// The controller keeps the session of this broker's previous process until broker.session.timeout.ms has
		// passed.
		if code := errcode.Code(result.ErrorCode); code != errcode.DuplicateBrokerRegistration && !m.isTemporary(code) {
			return 0, fmt.Errorf("registration of broker %d: %w", m.meta.NodeID, code)
		}
		if m.opts.Duplicate != nil {
			m.opts.Duplicate()
		}
		if err := wait.Sleep(ctx, retryBackoff); err != nil {
			return 0, err
		}
	}
	// The epoch is the offset of the registration. The controller unfences a broker only when it has read that far.
	if err := m.driver.Await(ctx, func() bool { known, _ := m.driver.Image().Offset(); return known >= epoch }); err != nil {
		return 0, err
	}
	for {
		hb := m.heartbeat(epoch)
		hb.CordonedLogDirs = []wire.UUID{}
		resp, err := m.member.Propose(ctx, hb)
		if err != nil {
			return 0, err
		}
		result := resp.(*message.BrokerHeartbeatResponse)
		code := errcode.Code(result.ErrorCode)
		if code != errcode.None && !m.isTemporary(code) {
			return 0, fmt.Errorf("heartbeat of broker %d: %w", m.meta.NodeID, code)
		}
		if code == errcode.None && !result.IsFenced {
			if err := m.awaitUnfenced(ctx, epoch); !errors.Is(err, errHeartbeatDue) {
				return epoch, err
			}
		}
		if err := wait.Sleep(ctx, retryBackoff); err != nil { // still fenced
			return 0, err
		}
	}
}

var errHeartbeatDue = errors.New("the next heartbeat is due")

// awaitUnfenced waits until the local metadata shows this broker as unfenced. It gives up when the next heartbeat is
// due, because the controller may have fenced the broker again.
func (m *Manager) awaitUnfenced(ctx context.Context, epoch int64) error {
	ctx, cancel := context.WithTimeoutCause(ctx, m.meta.Millis("broker.heartbeat.interval.ms"), errHeartbeatDue)
	defer cancel()
	return m.driver.Await(ctx, func() bool {
		me := m.driver.Image().Broker(m.meta.NodeID)
		return me != nil && me.Epoch == epoch && !me.Fenced
	})
}

// isTemporary reports whether to retry after an error code: the active controller is another node, and cannot write at
// the moment.
func (m *Manager) isTemporary(code errcode.Code) bool {
	return code == errcode.KafkaStorageError && m.driver.Quorum().Leader().LeaderID != m.meta.NodeID
}

// backoffUntilChange is backoff, but ends early when the metadata has advanced beyond offset read.
func (m *Manager) backoffUntilChange(ctx context.Context, read int64) error {
	changed, cancel := context.WithTimeout(ctx, retryBackoff)
	defer cancel()
	_ = m.driver.Await(changed, func() bool { return m.driver.Read() > read })
	return context.Cause(ctx)
}

func (m *Manager) registration() *message.BrokerRegistrationRequest {
	req := message.NewBrokerRegistrationRequest()
	req.BrokerId = m.meta.NodeID
	req.ClusterId = m.meta.ClusterID
	req.IncarnationId = m.opts.NewUUID()
	if last := m.driver.Image().Broker(m.meta.NodeID); last != nil && m.opts.Resumes {
		req.IncarnationId = last.IncarnationID
	}
	req.Rack = m.opts.Rack
	req.LogDirs = m.opts.OnlineDirs()
	req.PreviousBrokerEpoch = m.opts.Storage.PreviousBrokerEpoch()
	req.Listeners = m.opts.Listeners
	for _, f := range image.SupportedFeatures() {
		req.Features = append(req.Features, message.BrokerRegistrationRequestFeature{Name: f.Name,
			MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	return req
}
