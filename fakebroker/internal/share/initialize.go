package share

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// An Outcome is the response to Initialize, Write and Delete.
type Outcome struct {
	Code    errcode.Code
	Message string
}

// failure returns the Outcome with the standard text of a code.
func failure(code errcode.Code) Outcome { return Outcome{code, code.Text()} }

// Initialize resets the state of a share partition. The group coordinator sends it when a group first subscribes, and
// when an administrator alters the start offset. The response is an Outcome.
type Initialize struct {
	Key        Key
	StateEpoch int32
	Start      int64 // -1 leaves the choice to the partition's leader
}

func (m *Machine) initialize(now time.Time, r Initialize, out *coordinator.Result) Outcome {
	s := m.states[r.Key]
	switch {
	case r.Key.Partition < 0:
		return Outcome{errcode.InvalidRequest, negativePartition}
	case r.StateEpoch < 0:
		return Outcome{errcode.InvalidRequest, negativeStateEpoch}
	case s != nil && s.highestState > r.StateEpoch:
		return failure(errcode.FencedStateEpoch)
	}
	if o := m.checkPartition(r.Key); o.Code != errcode.None {
		return o
	}
	fresh := state{stateEpoch: r.StateEpoch, start: r.Start, complete: -1, created: now.UnixMilli(), written: now.UnixMilli()}
	if r.Start >= 0 {
		fresh.complete = 0
	}
	if s != nil {
		fresh.snapshotEpoch = s.snapshotEpoch + 1
	}
	snapshot(r.Key, &fresh, out)
	return Outcome{}
}

// snapshot writes a ShareSnapshot record for s.
func snapshot(k Key, s *state, out *coordinator.Result) {
	v := &logrecord.ShareSnapshotValue{SnapshotEpoch: s.snapshotEpoch, StateEpoch: s.stateEpoch, LeaderEpoch: s.leaderEpoch, StartOffset: s.start,
		DeliveryCompleteCount: s.complete, CreateTimestamp: s.created, WriteTimestamp: s.written}
	for _, b := range s.batches {
		v.StateBatches = append(v.StateBatches, logrecord.ShareSnapshotValueStateBatch{FirstOffset: b.First, LastOffset: b.Last,
			DeliveryState: int8(b.State), DeliveryCount: b.Count})
	}
	out.Record(&logrecord.ShareSnapshotKey{GroupId: k.Group, TopicId: k.Topic, Partition: k.Partition}, v, 0)
}
