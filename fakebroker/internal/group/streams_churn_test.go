package group

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// wordCount is a topology of two parts, the second of them with state.
func wordCount() *message.StreamsGroupHeartbeatRequestTopology {
	return &message.StreamsGroupHeartbeatRequestTopology{Subtopologies: []message.StreamsGroupHeartbeatRequestSubtopology{
		{SubtopologyId: "0", SourceTopics: []string{"orders"}, RepartitionSinkTopics: []string{"words"}},
		{SubtopologyId: "1", RepartitionSourceTopics: []message.StreamsGroupHeartbeatRequestTopicInfo{{Name: "words"}},
			StateChangelogTopics: []message.StreamsGroupHeartbeatRequestTopicInfo{{Name: "counts"}}},
	}}
}

func streamsRequest(id, member string, epoch int32) *message.StreamsGroupHeartbeatRequest {
	r := message.NewStreamsGroupHeartbeatRequest()
	r.GroupId, r.MemberId, r.MemberEpoch = id, member, epoch
	return r
}

func joinStreamsRequest(id, member, process string) *message.StreamsGroupHeartbeatRequest {
	r := streamsRequest(id, member, 0)
	r.RebalanceTimeoutMs, r.Topology, r.ProcessId = 20_000, wordCount(), &process
	r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = []message.StreamsGroupHeartbeatRequestTaskIds{}, []message.StreamsGroupHeartbeatRequestTaskIds{}, []message.StreamsGroupHeartbeatRequestTaskIds{}
	return r
}

// work sends a heartbeat, and makes the topics that the group is missing.
func (b *bench) work(r *message.StreamsGroupHeartbeatRequest) (*message.StreamsGroupHeartbeatResponse, errcode.Code) {
	b.t.Helper()
	switch answer := b.take(b.send(1, r)).(type) {
	case StreamsHeartbeatResult:
		missing := make(map[string]int32)
		for _, t := range answer.Missing {
			missing[t.Name] = t.NumPartitions
		}
		if len(missing) > 0 {
			b.grow(missing)
		}
		return answer.Response, errcode.Code(answer.Response.ErrorCode)
	case errcode.Code:
		return nil, answer
	}
	b.t.Fatal("a heartbeat is not answered")
	return nil, 0
}

// worker is a member of a streams group that acts on its heartbeat responses, like Kafka Streams.
type worker struct {
	id, process string
	epoch       int32
	has         tasks
	mustReport  bool // has must be reported in the next heartbeat
}

func (w *worker) step(b *bench) {
	r := streamsRequest("g", w.id, w.epoch)
	if w.epoch == 0 {
		r = joinStreamsRequest("g", w.id, w.process)
	} else if w.mustReport {
		r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = requestTasks(w.has[activeTask]), requestTasks(w.has[standbyTask]), requestTasks(w.has[warmupTask])
	}
	resp, code := b.work(r)
	switch code {
	case errcode.None:
		w.epoch, w.mustReport = resp.MemberEpoch, false
		if resp.ActiveTasks != nil {
			w.mustReport = true
			for role, list := range [roles][]message.StreamsGroupHeartbeatResponseTaskIds{resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks} {
				w.has[role] = nil
				for _, t := range list {
					for _, p := range t.Partitions {
						w.has[role].put(taskID{t.SubtopologyId, p}, 0)
					}
				}
			}
		}
	case errcode.FencedMemberEpoch, errcode.UnknownMemberId, errcode.GroupIdNotFound:
		w.epoch, w.has = 0, tasks{} // it closes everything and begins anew
	default:
		w.mustReport = true // the response was lost: report everything again
	}
}

func requestTasks(s taskSet) []message.StreamsGroupHeartbeatRequestTaskIds {
	list := []message.StreamsGroupHeartbeatRequestTaskIds{}
	s.ids(func(subtopology string, partitions []int32) {
		list = append(list, message.StreamsGroupHeartbeatRequestTaskIds{SubtopologyId: subtopology, Partitions: partitions})
	})
	return list
}

// TestNoTaskHasTwoOwners lets members join, leave, time out and return, while topics grow, writes fail and the
// coordinator reloads. Each task always has at most one active member, and no process has it twice.
func TestNoTaskHasTwoOwners(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 4, 20)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { churnStreams(t, seed) })
	}
}

func churnStreams(t *testing.T, seed uint64) {
	rnd := rand.New(rand.NewPCG(seed, 3))
	b := newBench(t, map[string]string{
		"group.streams.assignment.interval.ms":     fmt.Sprint(rnd.IntN(3) * 500),
		"group.streams.initial.rebalance.delay.ms": fmt.Sprint(rnd.IntN(2) * 3000),
		"group.streams.num.standby.replicas":       fmt.Sprint(rnd.IntN(3)),
	})
	workers, last := make(map[string]*worker), int32(0)
	for step := range 150 {
		n := rnd.IntN(6)
		id := member(n)
		w := workers[id]
		switch do := rnd.IntN(20); {
		case do < 12:
			if w == nil {
				w = &worker{id: id, process: fmt.Sprint("process-", n/2)}
				workers[id] = w
			}
			w.step(b)
		case do == 12 && w != nil:
			b.refuse = errcode.None
			b.work(streamsRequest("g", id, leaveEpoch))
			delete(workers, id)
		case do == 13 && w != nil:
			delete(workers, id)
		case do == 14:
			old := b
			b = b.replayed()
			if s, ok := old.m.protocolOf("g").(*streamsGroup); ok {
				b.m.groups["g"].protocol.(*streamsGroup).soft.plan = s.soft.plan // what both show of topics comes from it
			}
			require.Equal(t, old.durable("g"), b.durable("g"), "step %d: the log has everything", step)
		case do == 15:
			b.refuse = errcode.CoordinatorNotAvailable
		case do == 16:
			b.pass(time.Duration(rnd.IntN(20)) * time.Second)
		default:
			b.pass(time.Duration(rnd.IntN(1500)) * time.Millisecond)
		}
		noTaskTwice(t, b, workers, step)
		v := b.view("g")
		require.True(t, v.State == Dead || v.Generation >= last, "step %d: the epoch only grows", step)
		last = v.Generation
	}
	b.refuse = errcode.None
	settleStreams(t, b, workers)
}

func noTaskTwice(t *testing.T, b *bench, workers map[string]*worker, step int) {
	g, ok := b.m.protocolOf("g").(*streamsGroup)
	if !ok {
		return
	}
	active, held := make(map[taskID]string), make(map[string]string)
	for _, x := range g.sorted() {
		mine := make(map[taskID]bool)
		for _, set := range []*tasks{&x.assigned, &x.revoking} {
			set[activeTask].each(func(id taskID, _ int32) {
				require.Empty(t, active[id], "step %d: %v is with %s, too", step, id, x.id)
				active[id] = x.id
			})
			for r := range set {
				set[r].each(func(id taskID, _ int32) { mine[id] = true })
			}
		}
		for id := range mine {
			at := fmt.Sprint(x.process, id)
			require.Empty(t, held[at], "step %d: %v is with %s of the same process, too", step, id, x.id)
			held[at] = x.id
		}
	}
	believed := make(map[taskID]string)
	for _, id := range slices.Sorted(mapKeys(workers)) {
		w := workers[id]
		if g.members[id] == nil {
			continue // does not know yet that it was thrown out
		}
		w.has[activeTask].each(func(task taskID, _ int32) {
			require.Empty(t, believed[task], "step %d: %s and %s process %v", step, believed[task], id, task)
			believed[task] = id
		})
	}
}

func mapKeys[V any](m map[string]V) func(func(string) bool) {
	return func(yield func(string) bool) {
		for k := range m {
			if !yield(k) {
				return
			}
		}
	}
}

// settleStreams sends heartbeats without faults until every task has an owner.
func settleStreams(t *testing.T, b *bench, workers map[string]*worker) {
	if len(workers) == 0 {
		workers["a"] = &worker{id: "a", process: "p"}
	}
	for range 60 {
		for _, id := range slices.Sorted(mapKeys(workers)) {
			workers[id].step(b)
		}
		b.pass(2 * time.Second)
	}
	v := b.view("g")
	require.Equal(t, Stable, v.State, "%+v", b.m.groups["g"].protocol.(*streamsGroup))
	require.Len(t, v.Members, len(workers))
	n := 0
	for _, w := range workers {
		w.has[activeTask].each(func(taskID, int32) { n++ })
	}
	require.Equal(t, 12, n)
}
