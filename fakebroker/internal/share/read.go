package share

import (
	"cmp"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Read loads the state for a partition leader. A higher leader epoch is first written to the log, which fences the
// previous leader. The response is a State.
type Read struct {
	Key         Key
	LeaderEpoch int32
}

// A State is the stored state of a share partition.
type State struct {
	Outcome
	StateEpoch int32
	Start      int64
	Batches    []Batch // not to be changed
}

func (m *Machine) read(now time.Time, r Read, out *coordinator.Result) State {
	s := m.states[r.Key]
	if o := m.checkRead(r, s); o.Code != errcode.None {
		return State{Outcome: o}
	}
	if s.highestLeader != r.LeaderEpoch {
		m.update(now, r.Key, s, update{leaderEpoch: r.LeaderEpoch, start: s.start, complete: s.complete}, out)
	}
	return State{StateEpoch: s.stateEpoch, Start: s.start, Batches: s.batches}
}

func (m *Machine) checkRead(r Read, s *state) Outcome {
	switch {
	case r.Key.Partition < 0:
		return Outcome{errcode.InvalidRequest, negativePartition}
	case r.LeaderEpoch < 0:
		return Outcome{errcode.InvalidRequest, negativeLeaderEpoch}
	case s == nil:
		return Outcome{errcode.InvalidRequest, uninitialized}
	case s.highestLeader > r.LeaderEpoch:
		return failure(errcode.FencedLeaderEpoch)
	}
	return m.checkPartition(r.Key)
}

// Summarize requests a group's progress on a partition, without fencing. The response is a Summary.
type Summarize struct{ Key Key }

// A Summary is a group's progress on a partition. Start is -1 if it is unknown.
type Summary struct {
	Outcome
	StateEpoch, LeaderEpoch int32
	Start                   int64
	Complete                int32 // finished records at or after Start; -1 if unknown
}

func (m *Machine) summarize(r Summarize) Summary {
	if o := m.checkPartition(r.Key); o.Code != errcode.None {
		return Summary{Outcome: o}
	}
	s := m.states[r.Key]
	if s == nil {
		return Summary{Start: -1, Complete: -1}
	}
	return Summary{StateEpoch: s.stateEpoch, LeaderEpoch: s.leaderEpoch, Start: s.start, Complete: s.complete}
}

// Inspect is Read without fencing, for tests. The response is a State, whose Start is -1 if it is unknown.
type Inspect struct{ Key Key }

func (m *Machine) inspect(r Inspect) State {
	s := cmp.Or(m.states[r.Key], &state{start: -1})
	return State{StateEpoch: s.stateEpoch, Start: s.start, Batches: s.batches}
}
