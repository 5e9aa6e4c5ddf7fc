package groupmember

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// StreamsMember is a member of a streams group (KIP-1071). It gets tasks, gives them up when the group wants them back, and commits
// their offsets. All methods may be called from any goroutine.
type StreamsMember struct {
	h        *heartbeater
	app      Streams
	topology *message.StreamsGroupHeartbeatRequestTopology
	reads    map[string][]string // topics by subtopology

	// Protected by h.mu.
	assigned  map[TaskID]TaskRole // the latest assignment
	tasks     []*Task             // begun and not finished, in order
	status    []Status
	peers     []Peer
	peerEpoch int32
	report    time.Time // when task offsets are due
	stopAll   bool
}

// JoinStreams joins a streams group, and waits until the group has accepted the member. The broker creates the internal
// topics of the topology, and gives each task to one member. Reading, processing and state are up to you. It needs
// Apache Kafka 4.2.
//
// JoinStreams takes the options Group, InstanceID, Rack, RebalanceTimeout and SessionTimeout. SessionTimeout must not
// be longer than the group's streams.session.timeout.ms (45 s). The group's config streams.num.standby.replicas asks
// for standby tasks. After a crash, JoinStreams with the same InstanceID fails until the old session has expired.
func JoinStreams(ctx context.Context, cl *client.Client, app Streams, opts ...Option) (*StreamsMember, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	topology, err := app.topology()
	if err != nil {
		return nil, fmt.Errorf("groupmember: %w", err)
	}
	app.Tags = maps.Clone(app.Tags)
	m := &StreamsMember{app: app, topology: topology, reads: map[string][]string{}, peerEpoch: -1}
	var sources []string
	for _, part := range app.Topology {
		m.reads[part.ID] = part.reads()
		sources = slices.Concat(sources, part.reads(), part.Patterns)
	}
	cfg, err := configure(cl, "streams", sources, opts)
	if err != nil {
		return nil, err
	}
	m.h = newHeartbeater(cl, cfg, "streams", m)
	m.h.start(func() {})
	if err := m.h.awaitJoin(ctx); err != nil {
		return nil, err
	}
	return m, nil
}

// Status is a condition that the group reports to its members, usually why it assigns no tasks.
type Status struct {
	Kind   StatusKind
	Detail string // the broker's message, with topics and numbers
}

// StatusKind is the kind of a Status. Newer brokers may have more kinds.
type StatusKind int8

// The kinds of a Status. All but StatusMissingInternalTopics and StatusAssignmentDelayed are warnings in the log, too.
const (
	StatusStaleTopology         StatusKind = iota // the group has a newer topology
	StatusMissingSourceTopics                     // create them
	StatusWrongPartitions                         // topics have numbers of partitions that do not match
	StatusMissingInternalTopics                   // the broker is creating them, or Detail says why it cannot
	StatusShutdown                                // a member has called StopApplication: close this one
	StatusAssignmentDelayed                       // the group waits for more members
	StatusMissingTags                             // the group wants Tags that this member does not have
)

// Status returns the statuses of the last heartbeat response. It is empty when all is well.
func (m *StreamsMember) Status() []Status {
	m.h.mu.Lock()
	defer m.h.mu.Unlock()
	return slices.Clone(m.status)
}

// Peer is a member with an Endpoint, and the partitions whose state it has.
type Peer struct {
	Endpoint        Endpoint
	Active, Standby []TopicPartition
}

// Peers returns all members that have an Endpoint, this one too. Use it to send an interactive query for a key to the
// member that has its state. Do not write to the result.
func (m *StreamsMember) Peers() []Peer {
	m.h.mu.Lock()
	defer m.h.mu.Unlock()
	return m.peers
}

// StopApplication asks all members to end. Each gets StatusShutdown, until the group is empty.
func (m *StreamsMember) StopApplication() {
	m.h.change(func() { m.stopAll = true })
	signal(m.h.wake)
}

// Committed returns the offsets that the group has committed for partitions, as Member.Committed does.
func (m *StreamsMember) Committed(ctx context.Context, parts ...TopicPartition) (map[TopicPartition]Offset, error) {
	return committed(ctx, m.h.cl, m.h.cfg.GroupID, parts)
}

// ID returns the member id. It never changes.
func (m *StreamsMember) ID() string { return m.h.id }

// Context returns a context that ends with the member. Its cause is ErrClosed, or a *GroupError if the group refused the member.
func (m *StreamsMember) Context() context.Context { return m.h.ctx }

// Close ends the contexts of all tasks, waits for the functions of Task.Go, and leaves the group. It takes at most
// client.CloseTimeout (30 s). The group keeps the tasks of a static member (InstanceID) until its session times out.
func (m *StreamsMember) Close() error { return m.h.close() }

// Shutdown is Close with a time limit of your own: the end of ctx.
func (m *StreamsMember) Shutdown(ctx context.Context) error { return m.h.shutdown(ctx) }

// Leave is Shutdown, except that a static member leaves the group as well.
func (m *StreamsMember) Leave(ctx context.Context) error { return m.h.leave(ctx, leaveForGood) }

// Abandon ends the member at once, as if the process had been killed.
func (m *StreamsMember) Abandon() { m.h.abandon() }
