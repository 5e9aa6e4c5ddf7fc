package group

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group/assignor"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A streamsChange is a view of a streams group with a request's changes applied.
type streamsChange struct {
	m        *Machine
	id       string
	s        *streamsGroup
	settings streamsSettings
	updated  *streamsMember // a new member, or the new version of an existing one; nil for a timer
	replaced *streamsMember // the static member that updated replaces, or nil
	plan     *plan

	epoch       int32 // of the group, after the change
	target      map[string]tasks
	targetEpoch int32
	delayed     string // why the epoch has no target yet
}

func (s *streamsGroup) newChange() *streamsChange {
	return &streamsChange{m: s.m, id: s.g.id, s: s, settings: s.settings(), plan: s.soft.plan, epoch: s.epoch, target: s.target, targetEpoch: s.targetEpoch}
}

// members returns the members after the change, sorted by id.
func (ch *streamsChange) members() []*streamsMember {
	if ch.replaced != nil {
		return ch.s.after(ch.updated, []string{ch.replaced.id})
	}
	return ch.s.after(ch.updated, nil)
}

// targetOf returns a member's target assignment. A static member inherits that of the member that it replaces.
func (ch *streamsChange) targetOf(member string) (tasks, bool) {
	if ch.replaced != nil && member == ch.updated.id {
		member = ch.replaced.id
	}
	t, ok := ch.target[member]
	return t, ok
}

// assign computes a new target assignment if the group epoch is ahead of it. It first waits for
// streams.initial.rebalance.delay.ms in a new group, and for the assignment interval later.
func (ch *streamsChange) assign(now time.Time, out *coordinator.Result) {
	if ch.m.timers.running(timerKey{kind: targetTimer, group: ch.id}) {
		ch.delayed, ch.target = "Assignment delayed due to the configured initial rebalance delay.", nil
		return
	}
	if ch.s.targetEpoch >= ch.epoch {
		return
	}
	if ch.s.targetIsRecent(now, ch.settings.assignmentInterval) {
		ch.delayed = "Assignment delayed due to the configured assignment interval."
		return
	}
	members := ch.members()
	shares := ch.runAssignor(members)
	target := make(map[string]tasks, len(members))
	for _, x := range members {
		var t tasks
		runAssignor := shares[x.id]
		for r, list := range [roles]assignor.Tasks{activeTask: runAssignor.Active, standbyTask: runAssignor.Standby} {
			for subtopology, partitions := range list {
				for _, p := range partitions {
					t[r].put(taskID{subtopology, p}, 0)
				}
			}
		}
		if before, ok := ch.targetOf(x.id); !ok || !before.same(&t) {
			recordTasksTarget(ch.id, x.id, &t, out)
		}
		target[x.id] = t
	}
	ch.target = target
	ch.targetEpoch = ch.epoch
	ch.replaced = nil
	recordTasksTargetEpoch(ch.id, ch.epoch, now.UnixMilli(), out)
}

// runAssignor distributes the tasks among members. It returns nil while the topology cannot run.
func (ch *streamsChange) runAssignor(members []*streamsMember) map[string]assignor.Share {
	if ch.plan.problem != nil {
		return nil
	}
	spec := &assignor.TaskSpec{Standbys: ch.settings.standbys, Tags: ch.settings.tags}
	for i := range ch.plan.parts {
		p := &ch.plan.parts[i]
		spec.Subtopologies = append(spec.Subtopologies, assignor.Subtopology{ID: p.SubtopologyId, Tasks: p.tasks, Stateful: len(p.StateChangelogTopics) > 0})
	}
	for _, x := range members {
		w := assignor.Worker{ID: x.id, Process: x.process, Tags: x.tags,
			Active: plainTasks(x.assigned[activeTask]), Standby: plainTasks(x.assigned[standbyTask])}
		if o := ch.s.soft.offsets[x.id]; o != nil {
			w.Offsets = o.reached
		}
		spec.Members = append(spec.Members, w)
	}
	return assignor.Sticky(spec)
}

func plainTasks(s taskSet) assignor.Tasks {
	t := make(assignor.Tasks, len(s))
	s.ids(func(subtopology string, partitions []int32) { t[subtopology] = partitions })
	return t
}

// onTimer computes the first target assignment after the initial delay, or removes a member that missed its session or
// revocation timeout.
func (s *streamsGroup) onTimer(now time.Time, key timerKey, out *coordinator.Result) {
	defer s.m.retryOnFailure(key, out)
	switch {
	case key.kind == targetTimer: // the initial delay is over
		if len(s.members) > 0 && s.soft.plan != nil {
			s.newChange().assign(now, out)
		}
	case s.members[key.member] == nil:
	case key.kind == sessionTimer:
		s.evict(now, key.member, SessionTimeout, out)
	case key.kind == revokeTimer:
		s.evict(now, key.member, RebalanceTimeout, out)
	}
}

// taskOffsets holds the changelog offsets that a member's local task state has reached, and the changelogs' end
// offsets.
type taskOffsets struct{ reached, end map[string]map[int32]int64 }

// offsetsOf decodes a list of task offsets. A null list returns before.
func offsetsOf(list []message.StreamsGroupHeartbeatRequestTaskOffset, before map[string]map[int32]int64) (map[string]map[int32]int64, *refusal) {
	if list == nil {
		return before, nil
	}
	all := make(map[string]map[int32]int64)
	for i := range list {
		o := &list[i]
		if all[o.SubtopologyId] == nil {
			all[o.SubtopologyId] = make(map[int32]int64)
		}
		if _, twice := all[o.SubtopologyId][o.Partition]; twice {
			return nil, invalid("Task offsets contain a duplicate entry for subtopology %s and partition %d.", o.SubtopologyId, o.Partition)
		}
		all[o.SubtopologyId][o.Partition] = o.Offset
	}
	return all, nil
}

func (s *streamsGroup) forceRebalance(_ time.Time, why Event, out *coordinator.Result) {
	recordStreams(s.g.id, s.epoch+1, s.hash, s.validated, s.configs, s.described, out)
	s.noteWritten(s.epoch, why, out)
}
