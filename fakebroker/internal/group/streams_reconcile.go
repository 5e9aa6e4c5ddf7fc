package group

import "github.com/ottla-kafka/ottla/wire/errcode"

// memberUnknown stands for a state that only a newer Kafka version knows. Such a member must rejoin.
const memberUnknown memberState = 126

// A taskReconciliation moves one member of a streams group towards its target assignment. A task has one active owner.
// A process can have it only once, in any role, because its state directory is locked. Each heartbeat therefore grants
// only the tasks that are free.
type taskReconciliation struct {
	s           *streamsGroup
	member      *streamsMember
	target      tasks
	targetEpoch int32
	owned       *tasks // the tasks that the member reports; nil if it sent no lists
}

// run returns the updated member, or the same pointer if nothing changes.
func (r *taskReconciliation) run() (*streamsMember, *refusal) {
	x := r.member
	switch x.state {
	case memberStable:
		if x.epoch == r.targetEpoch {
			return x, nil
		}
		return r.next(x.epoch), nil
	case memberUnrevoked:
		if r.holds(&x.revoking) {
			return x, nil
		}
		return r.next(x.epoch + 1), nil
	case memberUnreleased:
		return r.next(x.epoch), nil
	}
	if r.owned == nil || !r.owned.empty() {
		return nil, refuse(errcode.FencedMemberEpoch, "The streams group member is in a unknown state. The member must abandon all its tasks and rejoin.")
	}
	return r.next(r.targetEpoch), nil
}

// holds reports whether the member may still own one of these tasks. That is true if it reported nothing.
func (r *taskReconciliation) holds(t *tasks) bool { return r.owned == nil || r.owned.overlaps(t) }

// A taskStep divides a member's tasks into those to keep, to revoke and to add.
type taskStep struct {
	kept, revoked, added tasks
	unreleased           bool // other members still own some of its target
}

// next computes the member's next assignment. Revocation comes first, and must be confirmed. The member then gets the
// target epoch and all target tasks that are free.
func (r *taskReconciliation) next(epoch int32) *streamsMember {
	step := r.sort()
	r.changeRoles(step)
	x := *r.member
	x.previous = x.epoch
	if !step.revoked.empty() && r.holds(&step.revoked) {
		r.promote(step, false)
		x.epoch = epoch
		x.state = memberUnrevoked
		x.assigned = step.kept
		x.revoking = step.revoked
		return r.changed(&x)
	}
	r.promote(step, true)
	for role := range step.added {
		step.added[role].each(func(t taskID, since int32) { step.kept[role].put(t, since) })
	}
	x.epoch = r.targetEpoch
	x.state = memberStable
	x.assigned = step.kept
	x.revoking = tasks{}
	if step.unreleased {
		x.state = memberUnreleased
	}
	return r.changed(&x)
}

func (r *taskReconciliation) changed(x *streamsMember) *streamsMember {
	old := r.member
	sameState := x.epoch == old.epoch && x.previous == old.previous && x.state == old.state
	if sameState && x.assigned.same(&old.assigned) && x.revoking.same(&old.revoking) {
		return old
	}
	return x
}

func (r *taskReconciliation) sort() *taskStep {
	step := &taskStep{}
	has := &r.member.assigned
	for i := range has {
		has[i].each(func(t taskID, since int32) {
			if r.target[i].has(t) {
				step.kept[i].put(t, since)
			} else {
				step.revoked[i].put(t, since)
			}
		})
		r.target[i].each(func(t taskID, _ int32) {
			switch {
			case has[i].has(t):
			case r.taken(role(i), t):
				step.unreleased = true
			case role(i) == activeTask:
				step.added[i].put(t, r.targetEpoch)
			default:
				step.added[i].put(t, 0)
			}
		})
	}
	return step
}

// taken reports whether the member cannot have t in that role yet. An active task must have no active owner, and no
// other member of the same process may have the task.
func (r *taskReconciliation) taken(as role, t taskID) bool {
	if as == activeTask && len(r.s.holders[heldTask{activeTask, t}]) > 0 {
		return true
	}
	for other := range roles {
		own := other != as && r.member.assigned[other].has(t) && (as == standbyTask || other != activeTask)
		if r.s.holders[heldTask{other, t}][r.member.process] > 0 && !own {
			return true
		}
	}
	return false
}

// changeRoles lets a member keep its local state when only its role for a task changes.
func (r *taskReconciliation) changeRoles(step *taskStep) {
	change := func(from, to role) {
		r.member.assigned[from].each(func(t taskID, _ int32) {
			if step.added[to].has(t) {
				step.added[to].remove(t)
				step.kept[to].put(t, 0)
				if from != activeTask { // an active task must still be revoked
					step.revoked[from].remove(t)
				}
			}
		})
	}
	change(activeTask, standbyTask)
	change(standbyTask, warmupTask)
	change(warmupTask, standbyTask)
	for _, from := range []role{standbyTask, warmupTask} {
		r.member.assigned[from].each(func(t taskID, _ int32) {
			if r.target[activeTask].has(t) {
				step.revoked[from].remove(t)
			}
		})
	}
}

// promote keeps a standby or warm-up task until the member gets it as active. granted is whether step.added takes
// effect now.
func (r *taskReconciliation) promote(step *taskStep, granted bool) {
	for _, from := range []role{standbyTask, warmupTask} {
		r.member.assigned[from].each(func(t taskID, _ int32) {
			if r.target[activeTask].has(t) && !(granted && step.added[activeTask].has(t)) {
				step.kept[from].put(t, 0)
			}
		})
	}
}
