package history

import (
	"maps"
	"slices"
)

// checkPolls checks that each process polled each partition in order and skipped no visible record. An assignment, a
// revocation, a seek or a crash starts a new sequence.
func (f *facts) checkPolls() {
	for _, name := range slices.Sorted(maps.Keys(f.process)) {
		at := map[TopicPartition]position{}
		for _, o := range f.process[name] {
			switch o.Kind {
			case KindPoll:
				for _, r := range o.Reads {
					before, known := at[r.TopicPartition]
					at[r.TopicPartition] = position{r.Offset, o}
					if known {
						f.checkStep(before, r, o)
					}
				}
			case KindAssigned, KindRevoked, KindLost, KindMoved:
				for _, p := range o.Offsets {
					delete(at, p.TopicPartition)
				}
			case KindCrashed:
				clear(at)
			}
		}
	}
}

// position is what a process polled last of a partition.
type position struct {
	offset int64
	poll   *Op
}

// checkStep compares a record with the one before it.
func (f *facts) checkStep(before position, r Read, o *Op) {
	inside := before.poll == o
	if r.Offset <= before.offset {
		kind := NonmonotonicPoll
		if inside {
			kind = IntNonmonotonicPoll
		}
		f.report.find(kind, []*Op{before.poll, o}, "%s polled offset %d of %s after %d", o.Process, r.Offset, r.TopicPartition, before.offset)
		return
	}
	l := f.logs[r.TopicPartition]
	offsets := l.visible
	if o.Level == ReadUncommitted {
		offsets = l.all
	}
	from, known := slices.BinarySearch(offsets, before.offset)
	to, _ := slices.BinarySearch(offsets, r.Offset)
	if !known || to == from+1 { // no offset between them is known
		return
	}
	kind := PollSkip
	if inside {
		kind = IntPollSkip
	}
	left := offsets[from+1]
	s := l.at[left]
	f.report.find(kind, []*Op{before.poll, s.by, s.read, o}, "%s polled offset %d of %s after %d and skipped %d",
		o.Process, r.Offset, r.TopicPartition, before.offset, left)
}

// checkSends compares the order of sends with the order of their offsets. Within a process the calls of Send define the
// order. Between processes, a send follows those acknowledged before it.
func (f *facts) checkSends() {
	for _, name := range slices.Sorted(maps.Keys(f.process)) {
		last := map[TopicPartition]*Op{} // the highest offset so far
		for _, o := range f.process[name] {
			if o.Kind != KindSend || o.Outcome != OutcomeOK || o.Offset < 0 {
				continue
			}
			before := last[o.tp()]
			if before == nil || o.Offset > before.Offset {
				last[o.tp()] = o
				continue
			}
			kind := NonmonotonicSend
			if o.Txn > 0 && o.Txn == before.Txn {
				kind = IntNonmonotonicSend
			}
			f.report.find(kind, []*Op{before, o}, "%s sent %q before %q, but they are in %s at %d and %d",
				name, before.Value, o.Value, o.tp(), before.Offset, o.Offset)
		}
	}
	f.checkRealTime()
}

// checkRealTime checks that each record has a higher offset than all that were acknowledged before it was sent.
// checkSends covers records of the same process.
func (f *facts) checkRealTime() {
	var sent []*Op
	for i := range f.ops {
		if o := &f.ops[i]; o.Kind == KindSend && o.Outcome == OutcomeOK && o.Offset >= 0 {
			sent = append(sent, o) // by invocation
		}
	}
	acked := slices.Clone(sent)
	slices.SortFunc(acked, func(a, b *Op) int { return a.completed - b.completed })
	highest, i := map[TopicPartition]*Op{}, 0
	for _, o := range sent {
		for ; i < len(acked) && acked[i].completed < o.invoked; i++ {
			if a := acked[i]; highest[a.tp()] == nil || a.Offset > highest[a.tp()].Offset {
				highest[a.tp()] = a
			}
		}
		if a := highest[o.tp()]; a != nil && a.Offset >= o.Offset && a.Process != o.Process {
			f.report.find(RealTimeOrder, []*Op{a, o}, "%q was acknowledged at %s before %q was sent, which is at %d",
				a.Value, a.tp().at(a.Offset), o.Value, o.Offset)
		}
	}
}
