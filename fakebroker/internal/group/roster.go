package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A rosterMember is a *consumerMember, *shareMember or *streamsMember. It is immutable: an update replaces it.
type rosterMember interface {
	comparable
	core() *memberCore
}

// A roster is embedded in consumer, share and streams groups, whose assignments the coordinator computes. It holds
// their members and epochs, and has the rules that they share.
type roster[M rosterMember] struct {
	groupContext

	epoch       int32 // incremented when an input of the target assignment changes
	hash        int64 // metadata hash of the group's topics; see hasher
	members     map[string]M
	static      map[string]string // instance id -> member id
	targetEpoch int32             // the group epoch that the target assignment was computed for
	targetAt    int64             // when it was computed, in ms; 0 allows a new one at once

	remove removal[M]
}

// A removal proposes the records with which members leave a group.
type removal[M any] func(gone []M, why Event, out *coordinator.Result)

func newRoster[M rosterMember](ctx groupContext, remove removal[M]) roster[M] {
	return roster[M]{groupContext: ctx, epoch: firstEpoch, targetEpoch: firstEpoch,
		members: make(map[string]M), static: make(map[string]string), remove: remove}
}

// put adds or replaces a member.
func (r *roster[M]) put(member M) {
	x := member.core()
	r.members[x.id] = member
	if x.instance != nil {
		r.static[*x.instance] = x.id
	}
}

// forgetInstance frees a member's instance id, unless another member has it by now.
func (r *roster[M]) forgetInstance(x *memberCore) {
	if x.instance != nil && r.static[*x.instance] == x.id {
		delete(r.static, *x.instance)
	}
}

// sorted returns the members by id.
func (r *roster[M]) sorted() []M { return sortedValues(r.members) }

// after returns the members after a change, by id. updated is a new or changed member, or nil.
func (r *roster[M]) after(updated M, gone []string) []M {
	members := maps.Clone(r.members)
	for _, id := range gone {
		delete(members, id)
	}
	var none M
	if updated != none {
		members[updated.core().id] = updated
	}
	return sortedValues(members)
}

func sortedValues[V any](m map[string]V) []V {
	all := make([]V, 0, len(m))
	for _, key := range slices.Sorted(maps.Keys(m)) {
		all = append(all, m[key])
	}
	return all
}

// find returns the member with this id. If instance is not nil, it must belong to that member.
func (r *roster[M]) find(id string, instance *string) (x M, bad *refusal) {
	if instance != nil {
		switch current, ok := r.static[*instance]; {
		case !ok:
			return x, refuse(errcode.UnknownMemberId, "Instance id %s is unknown.", *instance)
		case current != id:
			return x, refuse(errcode.FencedInstanceId,
				"Static member %s with instance id %s was fenced by member %s.", id, *instance, current)
		}
	}

	x, ok := r.members[id]
	if !ok {
		return x, refuse(errcode.UnknownMemberId, "Member %s is not a member of group %s.", id, r.g.id)
	}
	return x, nil
}

// sender returns the member that sent a heartbeat, or the static member that it replaces. Both are nil for a new
// member, and for an error.
func (r *roster[M]) sender(id string, instance *string, joins bool) (old, replaced M, bad *refusal) {
	var none M
	if !joins {
		old, bad = r.find(id, instance)
		return old, none, bad
	}

	current, taken := r.static[deref(instance)]
	switch {
	case instance == nil || !taken:
		return r.members[id], none, nil
	case r.members[current].core().epoch != staticLeaveEpoch:
		return none, none, refuse(errcode.UnreleasedInstanceId,
			"Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.",
			id, *instance, current)
	}
	return none, r.members[current], nil
}

func (r *roster[M]) evict(_ time.Time, member string, cause Cause, out *coordinator.Result) bool {
	var none M
	x := cmp.Or(r.members[member], r.members[r.static[member]])
	if x == none {
		return false
	}
	r.remove([]M{x}, x.core().event(cause), out)
	return true
}

func (r *roster[M]) evictAll(_ time.Time, why Event, out *coordinator.Result) bool {
	if len(r.members) == 0 {
		return false
	}
	r.remove(r.sorted(), why, out)
	return true
}

// targetIsRecent reports whether the assignment interval delays the next target assignment.
func (r *roster[M]) targetIsRecent(now time.Time, interval time.Duration) bool {
	return r.targetAt > 0 && now.UnixMilli()-r.targetAt < interval.Milliseconds()
}

func (r *roster[M]) currentState() State {
	switch {
	case len(r.members) == 0:
		return Empty
	case r.epoch > r.targetEpoch:
		return Assigning
	}
	for _, member := range r.members {
		if x := member.core(); x.state != memberStable || x.epoch != r.targetEpoch {
			return Reconciling
		}
	}
	return Stable
}

func (r *roster[M]) expirable() bool { return len(r.members) == 0 }

// validateFetch checks the member id and epoch of an OffsetFetch, if the request has them.
func (r *roster[M]) validateFetch(member *string, epoch int32) errcode.Code {
	if member == nil && epoch < 0 {
		return errcode.None
	}
	switch x, ok := r.members[deref(member)]; {
	case !ok:
		return errcode.UnknownMemberId
	case epoch != x.core().epoch:
		return errcode.StaleMemberEpoch
	}
	return errcode.None
}

// checkCommit accepts the member's current epoch. It accepts an older one for partitions that the member has owned
// since that epoch (KIP-1251). owns returns the epoch since which a member has owned a partition.
func (r *roster[M]) checkCommit(req *offsetCommit, commits []commit, owns func(M, commit) (int32, bool)) errcode.Code {
	epoch := req.GenerationIdOrMemberEpoch
	x, ok := r.members[req.MemberId]
	switch {
	case epoch < 0 && len(r.members) == 0, commitsWithoutMember(req):
		return errcode.None
	case !ok:
		return errcode.UnknownMemberId
	case req.version < 9 && req.txn == nil:
		return errcode.UnsupportedVersion
	case epoch == x.core().epoch:
		return errcode.None
	case epoch > x.core().epoch:
		return errcode.StaleMemberEpoch
	}

	for _, c := range commits {
		if since, ok := owns(x, c); !ok || since > epoch {
			return errcode.StaleMemberEpoch
		}
	}
	return errcode.None
}
