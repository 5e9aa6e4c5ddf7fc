package history

import (
	"math"
	"slices"
)

// CheckOption is an option of Check.
type CheckOption func(*facts)

// Drained declares that consumers have read these topics from the start to the end, after all writes. Check then also
// finds records that were never read. Use read_committed consumers if there are transactions.
func Drained(topics ...string) CheckOption {
	return func(f *facts) {
		for _, t := range topics {
			f.drained[t] = true
		}
	}
}

// Check looks for anomalies in the log. It may run while clients still write to the log.
func Check(l *Log, opts ...CheckOption) (*Report, error) {
	l.mu.Lock()
	full := l.full
	ops := l.copied()
	txns := l.txns
	l.mu.Unlock()
	if full {
		return nil, ErrFull
	}
	f := &facts{report: &Report{Count: map[Finding]int{}, Ops: len(ops)}, ops: ops, txns: make([]txnFacts, txns+1),
		sends: map[string]map[string][]*Op{}, logs: map[TopicPartition]*logFacts{}, drained: map[string]bool{},
		read: map[topicValue]bool{}, resets: map[string][]*Op{}, process: map[string][]*Op{}}
	for _, o := range opts {
		o(f)
	}
	f.gather()
	f.checkReads()     // also learns which open transactions were committed
	f.checkOffsets()   // likewise
	f.count()          // their outcomes are settled now
	f.checkWrites()    // lost, unseen, torn
	f.checkPolls()     // order of reads
	f.checkSends()     // order of writes
	f.checkProcessed() // groups: committed offsets against processed records
	f.checkOwners()
	f.checkCircles()
	return f.report, nil
}

// facts holds indexes of the log. gather builds them, and the checks complete them in the order of Check.
type facts struct {
	report  *Report
	ops     []Op
	txns    []txnFacts                  // by number
	sends   map[string]map[string][]*Op // topic, value -> every time it was sent
	logs    map[TopicPartition]*logFacts
	read    map[topicValue]bool // whether it was read
	drained map[string]bool
	resets  map[string][]*Op // group -> every ResetOffsets that may have succeeded
	process map[string][]*Op // each process's operations, in order
}

// topicValue identifies a record.
type topicValue struct{ topic, value string }

// txnFacts is one transaction.
type txnFacts struct {
	status  status
	commit  *Op // its first Commit
	end     *Op // the Commit or Abort that decided
	witness *Op // a read that shows that it was committed
}

type status uint8

const (
	open      status = iota // Commit was called, with an unknown outcome
	committed               // or a read has shown that
	aborted                 // or Commit was never called
)

// logFacts is one partition.
type logFacts struct {
	at map[int64]*slot
	// visible and all are sorted keys of at: those that read_committed consumers can see, and all.
	visible, all []int64
	first, last  int64 // the lowest and highest offset that a consumer read or started at
}

// slot is one offset.
type slot struct {
	value string
	by    *Op // the send that was acknowledged with it
	read  *Op // the first committed read, or any read where the topic has no others
	dirty *Op // the first read_uncommitted read
}

func (f *facts) log(tp TopicPartition) *logFacts {
	l := f.logs[tp]
	if l == nil {
		l = &logFacts{at: map[int64]*slot{}, first: math.MaxInt64, last: -1}
		f.logs[tp] = l
	}
	return l
}

// gather goes through the log once.
func (f *facts) gather() {
	for i := range f.ops {
		o := &f.ops[i]
		f.process[o.Process] = append(f.process[o.Process], o)
		switch o.Kind {
		case KindSend:
			f.report.Sends++
			byValue := f.sends[o.Topic]
			if byValue == nil {
				byValue = map[string][]*Op{}
				f.sends[o.Topic] = byValue
			}
			byValue[o.Value] = append(byValue[o.Value], o)
		case KindCommit, KindAbort:
			f.txns[o.Txn].ended(o)
		case KindResetOffsets:
			if o.Outcome != OutcomeFail {
				f.resets[o.Group] = append(f.resets[o.Group], o)
			}
		}
	}
	for i := range f.txns {
		if t := &f.txns[i]; t.commit == nil {
			t.status = aborted // a transaction without a Commit call cannot have committed
		}
	}
	f.place()
}

// ended records a Commit or Abort of the transaction. A later known outcome overrides an earlier one, but a successful
// Commit is final.
func (t *txnFacts) ended(o *Op) {
	if o.Kind == KindCommit && t.commit == nil {
		t.commit = o
	}
	switch {
	case t.status == committed, o.Outcome != OutcomeOK && o.Outcome != OutcomeFail, o.Kind == KindAbort && o.Outcome == OutcomeFail:
		return
	case o.Kind == KindCommit && o.Outcome == OutcomeOK:
		t.status, t.end = committed, o
	default:
		t.status, t.end = aborted, o
	}
}

// place records what acknowledgements and reads show for each offset.
func (f *facts) place() {
	for i := range f.ops {
		o := &f.ops[i]
		switch o.Kind {
		case KindSend:
			if o.Outcome == OutcomeOK && o.Offset >= 0 {
				f.put(o.tp(), o.Offset, o.Value, o).by = o
			}
		case KindPoll:
			f.report.Reads += len(o.Reads)
			for _, r := range o.Reads {
				s := f.put(r.TopicPartition, r.Offset, r.Value, o)
				if o.Level == ReadCommitted && s.read == nil {
					s.read = o
				} else if o.Level == ReadUncommitted && s.dirty == nil {
					s.dirty = o
				}
				f.read[topicValue{r.Topic, r.Value}] = true
				l := f.log(r.TopicPartition)
				l.first, l.last = min(l.first, r.Offset), max(l.last, r.Offset)
			}
		case KindAssigned, KindMoved:
			for _, p := range o.Offsets {
				if p.Offset >= 0 {
					l := f.log(p.TopicPartition)
					l.first = min(l.first, p.Offset)
				}
			}
		}
	}
}

// put notes the value at an offset.
func (f *facts) put(tp TopicPartition, offset int64, value string, o *Op) *slot {
	l := f.log(tp)
	s := l.at[offset]
	if s == nil {
		s = &slot{value: value}
		l.at[offset] = s
		return s
	}
	if s.value != value {
		f.report.find(InconsistentOffset, []*Op{s.by, s.read, s.dirty, o}, "%s has had %q and %q", tp.at(offset), s.value, value)
	}
	return s
}

// sorted fills in what is visible in each partition; outcomes must be settled.
func (f *facts) sorted() {
	for _, l := range f.logs {
		for offset, s := range l.at {
			l.all = append(l.all, offset)
			if s.read != nil || (s.by != nil && f.settled(s.by) == committed) {
				l.visible = append(l.visible, offset)
			}
		}
		slices.Sort(l.all)
		slices.Sort(l.visible)
	}
}

// settled returns the status of an operation's effect: that of its transaction, or else its own.
func (f *facts) settled(o *Op) status {
	switch {
	case o.Outcome == OutcomeFail:
		return aborted
	case o.Txn > 0:
		return f.txns[o.Txn].status
	case o.Outcome == OutcomeOK:
		return committed
	}
	return open
}

func (f *facts) count() {
	for _, t := range f.txns[1:] {
		switch t.status {
		case committed:
			f.report.Committed++
		case aborted:
			f.report.Aborted++
		default:
			f.report.Open++
		}
	}
	f.sorted()
}
