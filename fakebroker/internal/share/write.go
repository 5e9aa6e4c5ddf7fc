package share

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Write stores the state changes that a leader has made since its last Write. The response is an Outcome.
type Write struct {
	Key                     Key
	StateEpoch, LeaderEpoch int32
	Start                   int64
	Complete                int32
	Batches                 []Batch
}

func (m *Machine) write(now time.Time, r Write, out *coordinator.Result) Outcome {
	s := m.states[r.Key]
	switch {
	case r.Key.Partition < 0:
		return Outcome{errcode.InvalidRequest, negativePartition}
	case r.LeaderEpoch < 0:
		return Outcome{errcode.InvalidRequest, negativeLeaderEpoch}
	case r.StateEpoch < 0:
		return Outcome{errcode.InvalidRequest, negativeStateEpoch}
	case s == nil:
		return Outcome{errcode.InvalidRequest, uninitialized}
	case s.highestLeader > r.LeaderEpoch:
		return failure(errcode.FencedLeaderEpoch)
	case s.highestState > r.StateEpoch:
		return failure(errcode.FencedStateEpoch)
	}
	for _, b := range r.Batches {
		if b.First > b.Last {
			return Outcome{errcode.InvalidRequest, backwards}
		}
	}
	if o := m.checkPartition(r.Key); o.Code != errcode.None {
		return o
	}
	u := update{leaderEpoch: s.leaderEpoch, start: max(r.Start, s.start), complete: r.Complete, batches: r.Batches}
	switch {
	case r.Start == s.start:
		u.complete = max(r.Complete, s.complete)
	case r.Start < s.start:
		u.complete = s.complete
	}
	m.update(now, r.Key, s, u, out)
	return Outcome{}
}

// update is the content of one ShareUpdate record.
type update struct {
	leaderEpoch int32
	start       int64
	complete    int32
	batches     []Batch
}

// update writes a ShareUpdate record, or a ShareSnapshot when one is due.
func (m *Machine) update(now time.Time, k Key, s *state, u update, out *coordinator.Result) {
	if s.updates >= m.updatesPerSnapshot() {
		snapshot(k, &state{snapshotEpoch: s.snapshotEpoch + 1, stateEpoch: s.stateEpoch, leaderEpoch: u.leaderEpoch, start: u.start, complete: u.complete,
			created: now.UnixMilli(), written: now.UnixMilli(), batches: combine(s.batches, u.batches, u.start)}, out)
		return
	}
	v := &logrecord.ShareUpdateValue{SnapshotEpoch: s.snapshotEpoch, LeaderEpoch: u.leaderEpoch, StartOffset: u.start, DeliveryCompleteCount: u.complete}
	for _, b := range combine(nil, u.batches, u.start) {
		v.StateBatches = append(v.StateBatches, logrecord.ShareUpdateValueStateBatch{FirstOffset: b.First, LastOffset: b.Last,
			DeliveryState: int8(b.State), DeliveryCount: b.Count})
	}
	out.Record(&logrecord.ShareUpdateKey{GroupId: k.Group, TopicId: k.Topic, Partition: k.Partition}, v, 0)
}
