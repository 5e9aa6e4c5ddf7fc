package assignor

import (
	"cmp"
	"slices"
)

// Sticky assigns the tasks of a topology like Apache Kafka's sticky assignor. It balances the load, and lets a member
// keep its tasks up to its even share. The order of preference is:
//
//	active    1. the previous owner, 2. a member with local state, 3. the least loaded process
//	standby   1. the previous active owner, 2. a member with local state, 3. the least loaded process
//
// Among equally loaded processes, a standby goes to another rack than the task's other replicas. An active task goes to
// the process with fewer stateless tasks, because standbys cannot go where their stateful task is.
func Sticky(spec *TaskSpec) map[string]Share {
	s := newSticky(spec)
	var all, stateful []task
	for _, sub := range spec.Subtopologies {
		s.stateless[sub.ID] = !sub.Stateful
		for p := range sub.Tasks {
			all = append(all, task{sub.ID, p})
			if sub.Stateful {
				stateful = append(stateful, task{sub.ID, p})
			}
		}
	}
	s.assignActive(all)
	if spec.Standbys > 0 {
		s.assignStandby(stateful)
	}
	shares := make(map[string]Share, len(spec.Members))
	for _, p := range s.processes {
		for _, w := range p.seats {
			shares[w.id] = Share{Active: collect(w.active), Standby: collect(w.standby)}
		}
	}
	return shares
}

// sticky is the state of one assignment.
type sticky struct {
	spec      *TaskSpec
	stateless map[string]bool // by subtopology
	processes []*process
	active    map[task]*seat   // the previous active owner
	copies    map[task][]*seat // members with local state, best first
	actives   quota            // of active tasks
	total     quota            // of all tasks
}

func newSticky(spec *TaskSpec) *sticky {
	s := &sticky{spec: spec, stateless: make(map[string]bool), active: make(map[task]*seat), copies: make(map[task][]*seat)}
	active, total := 0, 0
	for _, sub := range spec.Subtopologies {
		active += int(sub.Tasks)
		total += int(sub.Tasks)
		if sub.Stateful {
			total += int(sub.Tasks) * spec.Standbys
		}
	}
	s.actives, s.total = newQuota(active, len(spec.Members)), newQuota(total, len(spec.Members))
	processes := make(map[string]*process)
	ranks := make(map[task][]rank)
	for i := range spec.Members {
		w := &spec.Members[i]
		p := processes[w.Process]
		if p == nil {
			p = &process{tags: w.Tags, has: make(map[task]bool)}
			processes[w.Process] = p
			s.processes = append(s.processes, p)
		}
		at := &seat{at: p, id: w.ID}
		w.Active.each(func(task) { at.known++ })
		w.Standby.each(func(task) { at.known++ })
		p.seats = append(p.seats, at)
		w.Active.each(func(t task) { s.active[t] = at })
		w.Standby.each(func(t task) { ranks[t] = append(ranks[t], rank{at, true, w.Offsets[t.subtopology][t.partition]}) })
		for subtopology, offsets := range w.Offsets {
			for partition, offset := range offsets {
				if !slices.Contains(w.Standby[subtopology], partition) {
					t := task{subtopology, partition}
					ranks[t] = append(ranks[t], rank{at, false, offset})
				}
			}
		}
	}
	for t, list := range ranks {
		slices.SortStableFunc(list, rank.compare)
		for _, r := range list {
			s.copies[t] = append(s.copies[t], r.at)
		}
	}
	return s
}

// A rank orders members by their local state for a task: standbys first, then by offset.
type rank struct {
	at      *seat
	standby bool
	offset  int64
}

func (r rank) compare(o rank) int {
	if r.standby != o.standby {
		if r.standby {
			return -1
		}
		return 1
	}
	return cmp.Compare(o.offset, r.offset)
}

// give lets a member have a task.
func (s *sticky) give(at *seat, t task, active bool) {
	at.count++
	at.at.count++
	at.at.has[t] = true
	if s.stateless[t.subtopology] {
		at.at.light++
	}
	if active {
		at.active = append(at.active, t)
		s.actives.took(at.count)
	} else {
		at.standby = append(at.standby, t)
	}
	s.total.took(at.count)
}

func (s *sticky) assignActive(tasks []task) {
	slices.SortFunc(tasks, byPartition)
	tasks = slices.DeleteFunc(tasks, func(t task) bool { return s.keep(s.active[t], t) })
	tasks = slices.DeleteFunc(tasks, func(t task) bool { return s.keep(leastLoaded(s.copies[t], nil), t) })
	slices.SortFunc(tasks, bySubtopology)
	for _, t := range tasks {
		if p := s.idlest(nil); p != nil {
			s.give(p.idlest(), t, true)
		}
	}
}

// keep assigns an active task to a member that has its state, if the member is below its quota.
func (s *sticky) keep(at *seat, t task) bool {
	if at == nil || at.count >= s.actives.each {
		return false
	}
	s.give(at, t, true)
	return true
}

func (s *sticky) assignStandby(tasks []task) {
	slices.SortFunc(tasks, backwards(byPartition))
	left := make(map[task]int)
	for _, t := range tasks {
		left[t] = s.spec.Standbys
		for left[t] > 0 {
			at := s.previousOwner(t)
			if at == nil {
				break
			}
			s.give(at, t, false)
			left[t]--
		}
	}
	slices.SortFunc(tasks, backwards(bySubtopology))
	for _, t := range tasks {
		for range left[t] {
			p := s.idlest(&t)
			if p == nil {
				break // fewer processes than standbys
			}
			s.give(p.idlest(), t, false)
		}
	}
}

// previousOwner returns a member that has state for t, is below its quota, and whose process does not have t yet.
func (s *sticky) previousOwner(t task) *seat {
	if at := s.active[t]; at != nil && !at.at.has[t] && at.count < s.total.each {
		return at
	}
	if at := leastLoaded(s.copies[t], &t); at != nil && at.count < s.total.each {
		return at
	}
	return nil
}

// leastLoaded prefers a member with fewer tasks in a less loaded process. If without is set, it skips processes that
// have that task.
func leastLoaded(seats []*seat, without *task) (best *seat) {
	for _, at := range seats {
		if without != nil && at.at.has[*without] {
			continue
		}
		if best == nil || (at.at.compare(best.at) < 0 && at.count < best.count) {
			best = at
		}
	}
	return best
}

// idlest returns the least loaded process. If without is set, it skips processes that have that task.
func (s *sticky) idlest(without *task) (best *process) {
	distance := 0
	for _, p := range s.processes {
		order := -1
		switch {
		case best != nil && without == nil:
			order = p.order(best)
		case best != nil:
			order = p.compare(best)
		}
		if order > 0 || (without != nil && p.has[*without]) {
			continue
		}
		d := 0
		if without != nil {
			d = s.tagDistance(p, *without)
		}
		if order < 0 || d >= distance {
			best, distance = p, d
		}
	}
	return best
}

// tagDistance measures how much p's client tags differ from those of the processes that have t. It sets one bit for
// each tag with a new value; the most important tag is the highest bit.
func (s *sticky) tagDistance(p *process, t task) (bits int) {
	for _, key := range s.spec.Tags {
		bits <<= 1
		value, ok := p.tags[key]
		if ok && !slices.ContainsFunc(s.processes, func(o *process) bool { return o.has[t] && o.tags[key] == value }) {
			bits |= 1
		}
	}
	return bits
}
