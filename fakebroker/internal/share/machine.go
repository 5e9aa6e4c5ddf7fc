package share

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// An Environment holds the inputs of a Machine that do not come from its log. Updates arrive as requests.
type Environment struct {
	Image  *image.Image
	Config *config.Layers
	// Deleted lists the topics deleted since the previous Environment. Their state is deleted too.
	Deleted []wire.UUID
}

// Options configure a Machine.
type Options struct {
	Environment Environment
	// Prune is called with an offset below which no record of the log is needed any more. It must not block.
	Prune func(before int64)
	// Changed is optional. It is called with the group id after a request has changed that group's state.
	Changed func(group string)
}

// A Machine is the share coordinator of one partition of __share_group_state. It implements coordinator.Shard.
type Machine struct {
	o      Options
	env    Environment
	states map[Key]*state
	next   int64 // offset after the last record
	pruned int64

	nextPrune, nextCold time.Time // set once loaded
}

// state is the stored state of one share partition.
type state struct {
	snapshotEpoch, stateEpoch, leaderEpoch int32
	highestLeader, highestState            int32 // highest epochs seen; lower ones are fenced
	start                                  int64 // -1 until the first leader has chosen one
	complete                               int32 // finished records at or after start; -1 if unknown
	created, written                       int64 // milliseconds
	batches                                []Batch
	updates                                int   // since the last snapshot
	snapshot                               int64 // offset of the last snapshot
}

// New returns an empty machine.
func New(o Options) *Machine {
	if o.Changed == nil {
		o.Changed = func(string) {}
	}
	if o.Prune == nil {
		o.Prune = func(int64) {}
	}
	return &Machine{o: o, env: o.Environment, states: make(map[Key]*state)}
}

// Handle implements coordinator.Shard.
func (m *Machine) Handle(now time.Time, r coordinator.Request, out *coordinator.Result) {
	var response any
	switch b := r.Body.(type) {
	case Initialize:
		response = m.initialize(now, b, out)
	case Read:
		response = m.read(now, b, out)
	case Summarize:
		response = m.summarize(b)
	case Inspect:
		response = m.inspect(b)
	case Write:
		response = m.write(now, b, out)
	case Delete:
		response = m.delete(b, out)
	case Reclaim:
		m.reclaim(now, out)
	case Environment:
		m.setEnvironment(b, out)
	default:
		panic(fmt.Sprintf("share: %T is no request for a share coordinator", r.Body))
	}
	out.Reply(r.Ticket, response)
	if len(out.Records) > 0 {
		group := groupOf(out.Records[0].Key)
		out.Written = append(out.Written, func(time.Time, *coordinator.Result) { m.o.Changed(group) })
	}
}

func groupOf(key logrecord.Record) string {
	if k, ok := key.(*logrecord.ShareSnapshotKey); ok {
		return k.GroupId
	}
	return key.(*logrecord.ShareUpdateKey).GroupId
}

// Replay implements coordinator.Shard.
func (m *Machine) Replay(offset int64, key, value logrecord.Record) error {
	m.next = offset + 1
	switch k := key.(type) {
	case *logrecord.ShareSnapshotKey:
		v, _ := value.(*logrecord.ShareSnapshotValue)
		m.replaySnapshot(offset, Key{k.GroupId, k.TopicId, k.Partition}, v)
	case *logrecord.ShareUpdateKey:
		if v, ok := value.(*logrecord.ShareUpdateValue); ok {
			m.replayUpdate(offset, Key{k.GroupId, k.TopicId, k.Partition}, v)
		}
	}
	return nil
}

func (m *Machine) replaySnapshot(offset int64, k Key, v *logrecord.ShareSnapshotValue) {
	if v == nil {
		delete(m.states, k)
		return
	}
	s := &state{snapshotEpoch: v.SnapshotEpoch, stateEpoch: v.StateEpoch, leaderEpoch: v.LeaderEpoch, highestLeader: v.LeaderEpoch, highestState: v.StateEpoch,
		start: v.StartOffset, complete: v.DeliveryCompleteCount, created: v.CreateTimestamp, written: v.WriteTimestamp, snapshot: offset}
	for _, b := range v.StateBatches {
		s.batches = append(s.batches, Batch{b.FirstOffset, b.LastOffset, DeliveryState(b.DeliveryState), b.DeliveryCount})
	}
	if old := m.states[k]; old != nil {
		s.highestLeader, s.highestState = max(old.highestLeader, s.highestLeader), max(old.highestState, s.highestState)
		s.updates = old.updates
		if s.updates >= m.updatesPerSnapshot() { // an earlier snapshot keeps the count, as in Apache Kafka
			s.updates = 0
		}
	}
	m.states[k] = s
}

func (m *Machine) replayUpdate(offset int64, k Key, v *logrecord.ShareUpdateValue) {
	s := m.states[k]
	if s == nil { // its snapshot has been deleted from the log
		s = &state{snapshotEpoch: v.SnapshotEpoch, start: -1, snapshot: offset}
		m.states[k] = s
	}
	if v.LeaderEpoch >= 0 {
		s.leaderEpoch = v.LeaderEpoch
	}
	s.highestLeader = max(s.highestLeader, v.LeaderEpoch)
	if v.StartOffset >= 0 {
		s.start = v.StartOffset
	}
	s.complete = v.DeliveryCompleteCount
	newer := make([]Batch, 0, len(v.StateBatches))
	for _, b := range v.StateBatches {
		newer = append(newer, Batch{b.FirstOffset, b.LastOffset, DeliveryState(b.DeliveryState), b.DeliveryCount})
	}
	s.batches = combine(s.batches, newer, s.start)
	s.updates++
}

// checkPartition rejects a partition that is negative, or not in the metadata.
func (m *Machine) checkPartition(k Key) Outcome {
	switch {
	case k.Partition < 0:
		return Outcome{errcode.InvalidRequest, negativePartition}
	case m.env.Image.TopicByID(k.Topic).Partition(k.Partition) == nil:
		return failure(errcode.UnknownTopicOrPartition)
	}
	return Outcome{}
}

const (
	negativePartition   = "the partition is negative"
	negativeLeaderEpoch = "the leader epoch is negative"
	negativeStateEpoch  = "the state epoch is negative"
	backwards           = "a state batch ends before it begins"
	uninitialized       = "the partition has no state for this group: initialize it first"
)
