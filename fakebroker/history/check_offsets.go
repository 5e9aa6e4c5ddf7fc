package history

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// groupPartition is one partition of one group.
type groupPartition struct {
	group string
	TopicPartition
}

func compareGroups(a, b groupPartition) int {
	return cmp.Or(strings.Compare(a.group, b.group), compare(a.TopicPartition, b.TopicPartition))
}

// register is the committed offset of one partition of one group: a register with many writers and readers.
type register struct {
	writes []write // by CommitOffsets and ResetOffsets, in the order of the log
	reads  []write // by FetchOffsets
}

type write struct {
	op     *Op
	offset int64
}

// registers collects the committed offsets.
func (f *facts) registers() (map[groupPartition]*register, []groupPartition) {
	all := map[groupPartition]*register{}
	for i := range f.ops {
		o := &f.ops[i]
		if o.Kind != KindCommitOffsets && o.Kind != KindFetchOffsets && o.Kind != KindResetOffsets {
			continue
		}
		for _, p := range o.Offsets {
			g := groupPartition{o.Group, p.TopicPartition}
			r := all[g]
			if r == nil {
				r = &register{}
				all[g] = r
			}
			if o.Kind == KindFetchOffsets {
				r.reads = append(r.reads, write{o, p.Offset})
			} else {
				r.writes = append(r.writes, write{o, p.Offset})
			}
		}
	}
	return all, slices.SortedFunc(maps.Keys(all), compareGroups)
}

// checkOffsets compares the committed offsets that processes have fetched with those that were committed. It assumes
// that offsets only grow, except for resets in the log.
func (f *facts) checkOffsets() {
	all, order := f.registers()
	for _, g := range order {
		r := all[g]
		f.checkSource(g, r)
		f.checkBack(g, r)
	}
}

// begins returns the earliest time at which a write can have taken effect: when it, or its transaction's commit, was
// invoked.
func (f *facts) begins(o *Op) (int, bool) {
	if f.settled(o) == aborted {
		return 0, false
	}
	if o.Txn > 0 {
		return f.txns[o.Txn].commit.invoked, true
	}
	return o.invoked, true
}

// ends returns the time by which a write has certainly taken effect.
func (f *facts) ends(o *Op) (int, bool) {
	if f.settled(o) != committed || o.Outcome != OutcomeOK {
		return 0, false
	}
	if o.Txn > 0 {
		// A commit that only a read has confirmed has no such time.
		end := f.txns[o.Txn].end
		if end == nil {
			return 0, false
		}
		return end.completed, true
	}
	return o.completed, true
}

// checkSource checks that each fetched offset can come from a commit that was not aborted and had already started.
func (f *facts) checkSource(g groupPartition, r *register) {
	type source struct {
		begins int // of the earliest write that may have taken effect
		may    *Op // that write
		only   *Op // a write that cannot have taken effect
		others int // number of writes that may have taken effect
	}
	by := map[int64]*source{}
	for _, w := range r.writes {
		s := by[w.offset]
		if s == nil {
			s = &source{}
			by[w.offset] = s
		}
		at, may := f.begins(w.op)
		if !may {
			s.only = w.op
			continue
		}
		s.others++
		if s.may == nil || at < s.begins {
			s.begins, s.may = at, w.op
		}
	}
	for _, seen := range r.reads {
		s := by[seen.offset]
		if s == nil || seen.offset < 0 || seen.op.Outcome != OutcomeOK {
			continue
		}
		switch {
		case s.may == nil:
			f.report.find(AbortedOffsets, []*Op{s.only, f.decided(s.only), seen.op}, "group %s read the committed offset %d of %s; %s",
				g.group, seen.offset, g.TopicPartition, f.because(s.only))
		case s.begins > seen.op.completed:
			f.report.find(AbortedOffsets, []*Op{s.only, s.may, f.decided(s.may), seen.op},
				"group %s read the committed offset %d of %s, before anybody committed it",
				g.group, seen.offset, g.TopicPartition)
		case s.others == 1 && s.may.Txn > 0:
			f.txns[s.may.Txn].seen(seen.op)
		}
	}
}

// checkBack checks that no fetched offset is lower than one that was committed before the fetch.
func (f *facts) checkBack(g groupPartition, r *register) {
	type done struct {
		at int
		write
	}
	var writes []done
	for _, w := range r.writes {
		if at, ok := f.ends(w.op); ok {
			writes = append(writes, done{at, w})
		}
	}
	slices.SortFunc(writes, func(a, b done) int { return a.at - b.at })
	reads := slices.Clone(r.reads)
	slices.SortFunc(reads, func(a, b write) int { return a.op.invoked - b.op.invoked })
	highest, i := write{offset: -1}, 0
	for _, seen := range reads {
		for ; i < len(writes) && writes[i].at < seen.op.invoked; i++ {
			if w := writes[i].write; w.op.Kind == KindResetOffsets || w.offset > highest.offset {
				highest = w
			}
		}
		if seen.op.Outcome == OutcomeOK && seen.offset < highest.offset && !f.resetSince(g, highest.op, seen.op) {
			f.report.find(OffsetsBack, []*Op{highest.op, f.decided(highest.op), seen.op},
				"group %s read the committed offset %d of %s, but %d was committed before",
				g.group, seen.offset, g.TopicPartition, highest.offset)
		}
	}
}

// resetSince reports whether a reset may have happened between two operations.
func (f *facts) resetSince(g groupPartition, since, until *Op) bool {
	for _, o := range f.resets[g.group] {
		if o.invoked < until.completed && (o.completed == 0 || o.completed > since.completed) {
			return true
		}
	}
	return false
}
