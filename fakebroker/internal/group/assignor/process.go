package assignor

import (
	"cmp"
	"slices"
)

// A process is one instance of a Streams application. Tasks are balanced over processes first, then over their members.
type process struct {
	tags  map[string]string
	seats []*seat
	count int // tasks of all seats
	light int // those that are stateless
	has   map[task]bool
}

// A seat is a member with the tasks that it has been assigned so far.
type seat struct {
	at              *process
	id              string
	count           int
	known           int // tasks that it had before, whose standbys it will prefer
	active, standby []task
}

// compare orders processes by tasks per member.
func (p *process) compare(q *process) int {
	return cmp.Compare(p.count*len(q.seats), q.count*len(p.seats))
}

// order is compare with tie-breakers: the least loaded member, then stateless tasks per member.
func (p *process) order(q *process) int {
	if c := p.compare(q); c != 0 {
		return c
	}
	if c := cmp.Compare(p.idlest().count, q.idlest().count); c != 0 {
		return c
	}
	return cmp.Compare(p.light*len(q.seats), q.light*len(p.seats))
}

// A quota is the even share of the remaining tasks for the members that are not full yet.
type quota struct{ tasks, members, each int }

func newQuota(tasks, members int) quota {
	q := quota{tasks: tasks, members: members}
	if members > 0 {
		q.each = (tasks + members - 1) / members
	}
	return q
}

// took records that a member now has n tasks. If that fills it, the quota is recomputed for the others.
func (q *quota) took(n int) {
	if n == q.each {
		*q = newQuota(q.tasks-n, q.members-1)
	}
}

// idlest returns the least loaded member. On a tie it prefers the one with fewer active tasks, then the one that
// expects fewer standbys.
func (p *process) idlest() *seat {
	return slices.MinFunc(p.seats, func(a, b *seat) int {
		return cmp.Or(cmp.Compare(a.count, b.count), cmp.Compare(len(a.active), len(b.active)), cmp.Compare(a.known, b.known))
	})
}
