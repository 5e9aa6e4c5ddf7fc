package group

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Options configure a Machine.
type Options struct {
	Environment Environment
	// NewUUID generates the random part of member ids.
	NewUUID func() wire.UUID
	// Changed is optional. It is called with the id of each group that a request or a timer may have changed, after its
	// records were replayed. Tests use it to wait for a state.
	Changed func(group string)
	// WasReset says that the cluster has lost groups whose members still run.
	WasReset bool
}

// A Machine is the group coordinator of one partition of __consumer_offsets. It implements coordinator.TxnShard
// and coordinator.Dropper.
type Machine struct {
	o      Options
	env    Environment
	set    settings
	groups map[string]*group
	txns   map[int64]map[string]bool // by producer id: the groups with offsets in its open transaction
	timers timers
	loaded bool
	hashes topicHashes
	empty  []*group // candidates for sweep
}

// A group holds all state of one group id. Its offsets and history survive a change of its protocol.
type group struct {
	id       string
	protocol groupProtocol // never nil
	offsets  offsets
	pending  pending
	history  history
}

func (g *group) dead() bool { return g.protocol == deadGroup{} }

// New returns an empty machine.
func New(o Options) *Machine {
	if o.Changed == nil {
		o.Changed = func(string) {}
	}
	return &Machine{o: o, env: o.Environment, set: readSettings(o.Environment.Config), groups: make(map[string]*group), txns: make(map[int64]map[string]bool)}
}

// Handle implements coordinator.Shard.
func (m *Machine) Handle(now time.Time, r coordinator.Request, out *coordinator.Result) {
	m.sweep()
	if m.refuseOthers(r, out) {
		return
	}
	switch b := r.Body.(type) {
	case *message.JoinGroupRequest:
		m.join(now, r, b, out)
		m.changed(b.GroupId, out)
	case *message.SyncGroupRequest:
		m.sync(now, r, b, out)
		m.changed(b.GroupId, out)
	case *message.HeartbeatRequest:
		out.Reply(r.Ticket, m.heartbeat(now, b))
	case *message.LeaveGroupRequest:
		m.leave(now, r, b, out)
		m.changed(b.GroupId, out)
	case *message.OffsetCommitRequest:
		m.commitOffsets(now, r, b, out)
		m.changed(b.GroupId, out)
	case CommitInTransaction:
		m.commitInTransaction(now, r, b, out)
		m.changed(b.Request.GroupId, out)
	case FetchOffsets:
		out.Reply(r.Ticket, m.fetchOffsets(r.Version, b))
	case *message.OffsetDeleteRequest:
		out.Reply(r.Ticket, m.deleteOffsets(b, out))
		m.changed(b.GroupId, out)
	case *message.ConsumerGroupHeartbeatRequest:
		m.consumerHeartbeat(now, r, b, out)
		if len(out.Records) > 0 {
			m.changed(b.GroupId, out)
		}
	case *message.ShareGroupHeartbeatRequest:
		m.shareHeartbeat(now, r, b, out)
		if len(out.Records) > 0 {
			m.changed(b.GroupId, out)
		}
	case ShareDone:
		m.shareDone(r, b, out)
	case SharedTopics:
		out.Reply(r.Ticket, m.sharedTopics(b))
	case *message.AlterShareGroupOffsetsRequest:
		out.Reply(r.Ticket, m.alterShareOffsets(now, b, out))
		m.changed(b.GroupId, out)
	case *message.DeleteShareGroupOffsetsRequest:
		out.Reply(r.Ticket, m.deleteShareOffsets(b, out))
		m.changed(b.GroupId, out)
	case ForgetShare:
		out.Reply(r.Ticket, m.forgetShare(b, out))
	case DescribeShare:
		out.Reply(r.Ticket, m.describeShare(b))
	case *message.StreamsGroupHeartbeatRequest:
		m.streamsHeartbeat(now, r, b, out)
		if len(out.Records) > 0 {
			m.changed(b.GroupId, out)
		}
	case *message.StreamsGroupTopologyDescriptionUpdateRequest:
		m.describeTopology(r, b, out)
	case *message.ListGroupsRequest:
		out.Reply(r.Ticket, m.list(b))
	case Describe:
		out.Reply(r.Ticket, m.describe(r.Version, b))
	case DescribeConsumer:
		out.Reply(r.Ticket, m.describeConsumer(b))
	case DescribeStreams:
		out.Reply(r.Ticket, m.describeStreams(b))
	case Delete:
		out.Reply(r.Ticket, m.delete(b, out))
	case Environment:
		m.setEnvironment(now, b, out)
		out.Reply(r.Ticket, nil)
	case Departed:
		m.departed(now, out)
	case Inspect:
		out.Reply(r.Ticket, m.inspect(b))
	case ForceRebalance:
		out.Reply(r.Ticket, m.force(now, b, out))
		m.changed(b.Group, out)
	case FenceMember:
		out.Reply(r.Ticket, m.evictMember(now, b.Group, b.Member, MemberFenced, out))
		m.changed(b.Group, out)
	case ExpireSession:
		out.Reply(r.Ticket, m.evictMember(now, b.Group, b.Member, SessionTimeout, out))
		m.changed(b.Group, out)
	default:
		panic(fmt.Sprintf("group: %T is no request for a group coordinator", r.Body))
	}
}

// changed calls Options.Changed for a group once the records in out are written.
func (m *Machine) changed(id string, out *coordinator.Result) {
	out.Written = append(out.Written, func(time.Time, *coordinator.Result) { m.o.Changed(id) })
}

// Replay implements coordinator.Shard.
func (m *Machine) Replay(offset int64, key, value logrecord.Record) error {
	switch k := key.(type) {
	case *logrecord.OffsetCommitKey:
		v, _ := value.(*logrecord.OffsetCommitValue)
		m.replayOffset(offset, k.Group, k.Topic, k.Partition, v)
	case *logrecord.LegacyOffsetCommitKey:
		m.replayLegacyOffset(offset, k, value)
	case *logrecord.GroupMetadataKey:
		replayAs(m, k.Group, newClassicGroup, key, value)
	default:
		if id, ok := consumerGroupOf(key); ok {
			replayAs(m, id, newConsumerGroup, key, value)
		} else if id, ok := shareGroupOf(key); ok {
			replayAs(m, id, newShareGroup, key, value)
		} else if id, ok := streamsGroupOf(key); ok {
			replayAs(m, id, newStreamsGroup, key, value)
		}
	}
	return nil
}

// Loaded implements coordinator.Shard. Every member starts with a full session timeout.
func (m *Machine) Loaded(now time.Time, out *coordinator.Result) {
	m.loaded = true
	m.sweep()
	m.timers.set(timerKey{kind: expiryTimer}, now.Add(m.set.retentionCheck))
	for _, g := range m.sorted() {
		g.protocol.onLoaded(now, out)
		m.changed(g.id, out)
	}
}

// Deadline implements coordinator.Shard.
func (m *Machine) Deadline() time.Time { return m.timers.deadline() }

// Tick implements coordinator.Shard.
func (m *Machine) Tick(now time.Time, out *coordinator.Result) {
	m.sweep()
	key, due := m.timers.pop(now)
	if !due {
		return
	}
	if key.kind == expiryTimer {
		m.expireOffsets(now, out)
		m.timers.set(key, now.Add(m.set.retentionCheck))
		return
	}
	g := m.groups[key.group]
	if g == nil {
		return
	}
	g.protocol.onTimer(now, key, out)
	m.changed(key.group, out)
}

// retryTimer is the delay before a timer fires again after its records could not be written, as in Apache Kafka.
const retryTimer = 500 * time.Millisecond

// retryOnFailure sets the timer again if the records that it proposed cannot be written.
func (m *Machine) retryOnFailure(key timerKey, out *coordinator.Result) {
	if len(out.Records) == 0 {
		return
	}
	out.Failed = append(out.Failed, func(now time.Time, _ errcode.Code, _ *coordinator.Result) {
		if !m.timers.running(key) {
			m.timers.set(key, now.Add(retryTimer))
		}
	})
}

// setEnvironment installs a new Environment. It deletes the offsets of deleted topics and passes topic changes to the
// groups.
func (m *Machine) setEnvironment(now time.Time, e Environment, out *coordinator.Result) {
	if e.Config != m.env.Config {
		m.set = readSettings(e.Config)
	}
	m.env = e
	m.env.Changed = nil
	if len(e.Changed) == 0 {
		return
	}
	for _, c := range e.Changed {
		if c.New == nil {
			m.topicDeleted(c.Old, out)
		}
	}
	for _, g := range m.sorted() {
		g.protocol.onTopicsChanged(now, e.Changed)
	}
}

// sorted returns the groups by id.
func (m *Machine) sorted() []*group { return sortedValues(m.groups) }

// group returns the group with this id, and creates a dead one if there is none.
func (m *Machine) group(id string) *group {
	g := m.groups[id]
	if g == nil {
		g = &group{id: id, protocol: deadGroup{}}
		m.groups[id] = g
	}
	return g
}

// forget marks a group for sweep. It is not removed at once, because later records of the same batch may continue it as
// another type.
func (m *Machine) forget(g *group) { m.empty = append(m.empty, g) }

// sweep removes the marked groups that are dead and have no offsets. It runs before every request and timer.
func (m *Machine) sweep() {
	for _, g := range m.empty {
		hasOffsets := !g.offsets.empty() || !g.pending.empty()
		if g.dead() && !hasOffsets && m.groups[g.id] == g {
			delete(m.groups, g.id)
		}
	}
	m.empty = m.empty[:0]
}

// topic looks up a topic by name, or by id if the name is empty.
func (m *Machine) topic(name string, id wire.UUID) *image.Topic {
	if name == "" && !id.IsZero() {
		return m.env.Image.TopicByID(id)
	}
	return m.env.Image.Topic(name)
}
