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

func (m *Machine) read(now time.Time, t coordinator.Ticket, r Read, out *coordinator.Result) {
	s := m.states[r.Key]
	refuse := func(code errcode.Code, text string) { out.Reply(t, State{Outcome: Outcome{code, text}}) }
	switch {
	case r.Key.Partition < 0:
		refuse(errcode.InvalidRequest, negativePartition)
		return
	case r.LeaderEpoch < 0:
		refuse(errcode.InvalidRequest, negativeLeaderEpoch)
		return
	case s == nil:
		refuse(errcode.InvalidRequest, uninitialized)
		return
	case s.highestLeader > r.LeaderEpoch:
		refuse(errcode.FencedLeaderEpoch, errcode.FencedLeaderEpoch.Text())
		return
	}
	if code, text := m.checkPartition(r.Key); code != errcode.None {
		refuse(code, text)
		return
	}
	if s.highestLeader != r.LeaderEpoch {
		m.update(now, r.Key, s, update{leaderEpoch: r.LeaderEpoch, start: s.start, complete: s.complete}, out)
	}
	out.Reply(t, State{StateEpoch: s.stateEpoch, Start: s.start, Batches: s.batches})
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

func (m *Machine) summarize(t coordinator.Ticket, r Summarize, out *coordinator.Result) {
	if r.Key.Partition < 0 {
		out.Reply(t, Summary{Outcome: Outcome{errcode.InvalidRequest, negativePartition}})
		return
	}
	if code, text := m.checkPartition(r.Key); code != errcode.None {
		out.Reply(t, Summary{Outcome: Outcome{code, text}})
		return
	}
	s := m.states[r.Key]
	if s == nil {
		out.Reply(t, Summary{Start: -1, Complete: -1})
		return
	}
	out.Reply(t, Summary{StateEpoch: s.stateEpoch, LeaderEpoch: s.leaderEpoch, Start: s.start, Complete: s.complete})
}

// Inspect is Read without fencing, for tests. The response is a State, whose Start is -1 if it is unknown.
type Inspect struct{ Key Key }

func (m *Machine) inspect(t coordinator.Ticket, r Inspect, out *coordinator.Result) {
	s := cmp.Or(m.states[r.Key], &state{start: -1})
	out.Reply(t, State{StateEpoch: s.stateEpoch, Start: s.start, Batches: s.batches})
}
