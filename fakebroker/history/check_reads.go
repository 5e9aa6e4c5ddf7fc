package history

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

func compare(a, b TopicPartition) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// checkReads checks that each record that was read had been sent and was visible. Reading a record of a transaction
// with an unknown outcome proves that it committed, so its other records must be readable too.
func (f *facts) checkReads() {
	type seen struct {
		tp     TopicPartition
		offset int64
	}
	where := map[topicValue]seen{}                                     // the first place
	for _, tp := range slices.SortedFunc(maps.Keys(f.logs), compare) { // reports must not depend on map order
		l := f.logs[tp]
		for _, offset := range slices.Sorted(maps.Keys(l.at)) {
			s := l.at[offset]
			if !f.checkRead(tp, offset, s) {
				continue
			}
			record := topicValue{tp.Topic, s.value}
			if first, twice := where[record]; twice {
				other := f.logs[first.tp].at[first.offset]
				f.report.find(Duplicate, []*Op{other.by, other.read, s.by, s.read}, "%q is at %s and at %s", s.value,
					first.tp.at(first.offset), tp.at(offset))
			} else {
				where[record] = seen{tp, offset}
			}
		}
	}
}

// checkRead checks one offset. It reports whether the record counts as committed: a read_committed consumer read it, or
// it was not sent in a transaction.
func (f *facts) checkRead(tp TopicPartition, offset int64, s *slot) (counts bool) {
	at := tp.at(offset)
	sent, all := f.sends[tp.Topic], []*Op(nil)
	if s.by != nil {
		all = []*Op{s.by}
	} else {
		all = mayLieAt(sent[s.value], tp.Partition)
	}
	reader := s.read
	if reader == nil {
		// read_uncommitted may see aborted transactions, but not failed sends.
		if s.dirty != nil && len(sent) > 0 {
			f.checkUncommitted(at, s, sent[s.value], all)
		}
		return !slices.ContainsFunc(sent[s.value], func(o *Op) bool { return o.Txn > 0 })
	}
	if len(sent) == 0 {
		return true // the log has no producer of this topic
	}
	possible, why := []*Op(nil), (*Op)(nil)
	for _, o := range all {
		if f.settled(o) == aborted {
			why = o
			continue
		}
		possible = append(possible, o)
	}
	switch {
	case len(all) == 0 && len(sent[s.value]) == 0:
		f.report.find(Phantom, []*Op{reader}, "%q at %s was read, but no producer sent it", s.value, at)
	case len(all) == 0: // acknowledged at another offset: checkReads reports the duplicate
	case len(possible) == 0:
		f.report.find(AbortedRead, []*Op{why, f.decided(why), reader}, "%q at %s was read, %s", s.value, at, f.because(why))
	case len(possible) == 1:
		f.checkDirty(at, s, possible[0])
	}
	return true
}

// mayLieAt returns the sends that may have written to a partition without an acknowledged offset.
func mayLieAt(sends []*Op, partition int32) []*Op {
	var may []*Op
	for _, o := range sends {
		mayBeHere := o.Partition == partition || o.Partition < 0
		if o.Outcome != OutcomeOK || (o.Offset < 0 && mayBeHere) {
			may = append(may, o)
		}
	}
	return may
}

// checkUncommitted checks a record that only read_uncommitted has read. sent holds all sends of its value, and may
// those that can have written it there.
func (f *facts) checkUncommitted(at string, s *slot, sent, may []*Op) {
	failed := func(o *Op) bool { return o.Outcome == OutcomeFail }
	switch {
	case len(sent) == 0:
		f.report.find(Phantom, []*Op{s.dirty}, "%q at %s was read, but no producer sent it", s.value, at)
	case len(may) > 0 && !slices.ContainsFunc(may, func(o *Op) bool { return !failed(o) }):
		f.report.find(AbortedRead, []*Op{may[0], s.dirty}, "%q at %s was read, but its send had failed", s.value, at)
	}
}

// checkDirty checks that a record was not read before its transaction began to commit.
func (f *facts) checkDirty(at string, s *slot, sent *Op) {
	if sent.Txn == 0 {
		return
	}
	t := &f.txns[sent.Txn]
	if t.commit.invoked > s.read.completed {
		f.report.find(DirtyRead, []*Op{sent, s.read, t.commit}, "%q at %s was read before T%d began to commit", s.value, at, sent.Txn)
	}
	t.seen(s.read)
}

// seen notes that a read has shown a transaction to be committed.
func (t *txnFacts) seen(by *Op) {
	if t.witness == nil {
		t.witness = by
	}
	if t.status == open {
		t.status = committed
	}
}

// decided returns the operation that decided o's outcome: its transaction's end, or o itself.
func (f *facts) decided(o *Op) *Op {
	if o.Txn == 0 {
		return o
	}
	return f.txns[o.Txn].end
}

// because says why an operation had no effect.
func (f *facts) because(o *Op) string {
	switch {
	case o.Outcome == OutcomeFail:
		return "its " + o.Kind.String() + " had failed"
	case f.txns[o.Txn].end == nil:
		return "its transaction was never sent a commit"
	case f.txns[o.Txn].end.Kind == KindCommit:
		return "the commit of its transaction had failed"
	}
	return "its transaction was aborted"
}

// checkWrites checks that every acknowledged and committed record was read.
func (f *facts) checkWrites() {
	for i := range f.ops {
		o := &f.ops[i]
		if o.Kind != KindSend || o.Outcome != OutcomeOK || f.settled(o) != committed {
			continue
		}
		if o.Offset < 0 {
			f.checkUnplaced(o)
			continue
		}
		l := f.logs[o.tp()]
		s := l.at[o.Offset]
		read := s.read != nil || (s.dirty != nil && o.Txn == 0)
		passed := l.last > o.Offset && l.first <= o.Offset
		if read || (!passed && !f.drained[o.Topic]) {
			continue
		}
		at := o.tp().at(o.Offset)
		switch t := &f.txns[o.Txn]; {
		case o.Txn > 0 && t.partlySeen():
			f.report.find(Torn, []*Op{o, t.end, t.witness}, "%q at %s of T%d was not read, but other parts of the transaction took effect", o.Value, at, o.Txn)
		case l.last > o.Offset:
			f.report.find(LostWrite, []*Op{o, f.decided(o), f.next(l, o.Offset)},
				"%q was acknowledged at %s but not read, although later records were", o.Value, at)
		default:
			f.report.find(Unseen, []*Op{o, f.decided(o)}, "%q was acknowledged at %s but is missing", o.Value, at)
		}
	}
}

// checkUnplaced checks an acknowledgement without an offset. That is only possible for a drained topic.
func (f *facts) checkUnplaced(o *Op) {
	if f.drained[o.Topic] && !f.read[topicValue{o.Topic, o.Value}] {
		f.report.find(Unseen, []*Op{o, f.decided(o)}, "%q was acknowledged for %s but is missing", o.Value, o.Topic)
	}
}

// partlySeen reports whether readers have seen something of a transaction.
func (t *txnFacts) partlySeen() bool { return t.witness != nil }

// next returns the read of the first record after an offset.
func (f *facts) next(l *logFacts, offset int64) *Op {
	i, _ := slices.BinarySearch(l.visible, offset+1)
	for _, later := range l.visible[i:] {
		if read := cmp.Or(l.at[later].read, l.at[later].dirty); read != nil {
			return read
		}
	}
	return nil
}
