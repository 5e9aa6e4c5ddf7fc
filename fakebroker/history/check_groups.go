package history

import (
	"maps"
	"math"
	"slices"
)

// progress is what a group has done with one partition.
type progress struct {
	done  map[int64]*Op // by offset: the first operation that processed it
	start int64         // the lowest offset at which a member began
}

// checkProcessed compares committed offsets with processed records. Every visible record below a committed offset must
// have been processed. With transactions, exactly one committed transaction must have processed it.
func (f *facts) checkProcessed() {
	groups := f.progress()
	all, order := f.registers()
	for _, g := range order {
		if p := groups[g]; p != nil {
			f.checkBeyond(g, p, all[g])
		}
	}
}

// progress collects the processed records of each group and partition. For a group without Processed calls, every
// polled record counts.
func (f *facts) progress() map[groupPartition]*progress {
	groups := map[groupPartition]*progress{}
	at := func(g groupPartition) *progress {
		p := groups[g]
		if p == nil {
			p = &progress{done: map[int64]*Op{}, start: math.MaxInt64}
			groups[g] = p
		}
		return p
	}
	explicit := map[string]bool{}
	for i := range f.ops {
		if o := &f.ops[i]; o.Kind == KindProcessed {
			explicit[o.Group] = true
		}
	}
	member := map[string]map[TopicPartition]string{} // process -> partition -> group
	for i := range f.ops {
		switch o := &f.ops[i]; o.Kind {
		case KindProcessed:
			g := groupPartition{o.Group, o.tp()}
			f.note(g, at(g), o.Offset, o)
		case KindAssigned:
			if member[o.Process] == nil {
				member[o.Process] = map[TopicPartition]string{}
			}
			for _, p := range o.Offsets {
				member[o.Process][p.TopicPartition] = o.Group
				if g := at(groupPartition{o.Group, p.TopicPartition}); p.Offset >= 0 {
					g.start = min(g.start, p.Offset)
				}
			}
		case KindPoll:
			for _, r := range o.Reads {
				if group, ok := member[o.Process][r.TopicPartition]; ok && !explicit[group] {
					g := groupPartition{group, r.TopicPartition}
					f.note(g, at(g), r.Offset, o)
				}
			}
		}
	}
	for _, p := range groups {
		if p.start == math.MaxInt64 && len(p.done) > 0 {
			p.start = slices.Min(slices.Collect(maps.Keys(p.done)))
		}
	}
	return groups
}

// note records one record as processed, and reports if two committed transactions processed it.
func (f *facts) note(g groupPartition, p *progress, offset int64, o *Op) {
	if f.settled(o) == aborted {
		return
	}
	before := p.done[offset]
	twoTxns := before != nil && before.Txn > 0 && o.Txn > 0 && before.Txn != o.Txn
	bothCommitted := twoTxns && f.settled(before) == committed && f.settled(o) == committed
	switch {
	case before == nil, f.settled(before) == open && f.settled(o) == committed:
		p.done[offset] = o
	case bothCommitted && !f.resetSince(g, before, o):
		f.report.find(ProcessedTwice, []*Op{before, f.decided(before), o, f.decided(o)}, "group %s processed %s in T%d and in T%d, both were committed",
			g.group, g.at(offset), before.Txn, o.Txn)
	}
}

// checkBeyond checks that each record was processed before the first commit of a higher offset took effect.
func (f *facts) checkBeyond(g groupPartition, p *progress, r *register) {
	type mark struct {
		offset int64
		at     int
		op     *Op
	}
	var commits []mark
	for _, w := range r.writes {
		if at, ok := f.ends(w.op); ok && w.op.Kind == KindCommitOffsets {
			commits = append(commits, mark{w.offset, at, w.op})
		}
	}
	slices.SortFunc(commits, func(a, b mark) int { return int(a.offset - b.offset) })
	for i := len(commits) - 2; i >= 0; i-- { // give each the earliest time of all commits at or above it
		if next := commits[i+1]; next.at < commits[i].at {
			commits[i].at, commits[i].op = next.at, next.op
		}
	}
	l, i := f.logs[g.TopicPartition], 0
	if l == nil {
		return
	}
	for _, offset := range l.visible {
		for i < len(commits) && commits[i].offset <= offset {
			i++
		}
		if i == len(commits) {
			return
		}
		if offset < p.start {
			continue
		}
		done := p.done[offset]
		if done != nil && done.completed < commits[i].at {
			continue
		}
		s := l.at[offset]
		f.report.find(BeyondProcessed, []*Op{s.by, s.read, done, commits[i].op, f.decided(commits[i].op)},
			"group %s committed past %s, but no member processed it",
			g.group, g.at(offset))
	}
}

// checkOwners looks for a member whose commit succeeded after the group had assigned the partition to another member.
// Two members may believe that they own a partition, because a fenced member learns of it late. But the group must
// reject the old owner's commits.
func (f *facts) checkOwners() {
	owners := map[groupPartition]*Op{}            // the last assignment that counts; see unconfirmed
	newest := map[groupPartition]string{}         // the process that was assigned it last
	holds := map[groupPartition]map[string]bool{} // every past assignee, and whether it still believes that it owns it
	for i := range f.ops {
		o := &f.ops[i]
		for _, p := range o.Offsets {
			g := groupPartition{o.Group, p.TopicPartition}
			switch o.Kind {
			case KindAssigned:
				if owners[g] == nil || !holds[g][owners[g].Process] || !unconfirmed(o, g, f.ops[i+1:]) {
					owners[g] = o
				}
				if holds[g] == nil {
					holds[g] = map[string]bool{}
				}
				holds[g][o.Process], newest[g] = true, o.Process
			case KindRevoked, KindLost:
				if holds[g][o.Process] {
					holds[g][o.Process] = false
				}
			case KindCommitOffsets:
				owner := owners[g]
				if _, member := holds[g][o.Process]; !member || owner.Process == o.Process || o.Outcome != OutcomeOK {
					continue // others, such as tools, commit without being members
				}
				if newest[g] == o.Process && !holds[g][owner.Process] {
					continue // its assignment was valid after all: the other member has given the partition up
				}
				if regained(o, g, f.ops[i+1:]) {
					continue
				}
				f.report.find(TwoOwners, []*Op{owner, o},
					"%s committed an offset of %s for group %s, but the group had given it to %s",
					o.Process, g.TopicPartition, g.group, owner.Process)
			}
		}
	}
}

// unconfirmed reports whether a process gave up an assignment before any of its commits for it succeeded. Such an
// assignment may be a late response for an older generation, and proves nothing against the current owner.
func unconfirmed(assigned *Op, g groupPartition, later []Op) bool {
	for i := range later {
		o := &later[i]
		if o.Process != assigned.Process || !o.concerns(g) {
			continue
		}
		gaveUp := o.Kind == KindRevoked || o.Kind == KindLost
		if gaveUp || (o.Kind == KindCommitOffsets && o.Outcome == OutcomeOK) {
			return o.Kind != KindCommitOffsets
		}
	}
	return false
}

// regained reports whether a process was assigned a partition while its commit was in flight. The commit may have taken
// effect after that.
func regained(commit *Op, g groupPartition, later []Op) bool {
	for i := 0; i < len(later) && later[i].invoked < commit.completed; i++ {
		if o := &later[i]; o.Kind == KindAssigned && o.Process == commit.Process && o.concerns(g) {
			return true
		}
	}
	return false
}

// concerns reports whether an operation names a partition of a group.
func (o *Op) concerns(g groupPartition) bool {
	return slices.ContainsFunc(o.Offsets, func(p Offset) bool { return groupPartition{o.Group, p.TopicPartition} == g })
}
