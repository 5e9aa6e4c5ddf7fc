package machine

import (
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/ottla-kafka/ottla/txn/stream/internal/order"
)

// These count the records for which another run may have another result, or which a result lacks.

// Cause says why a record is counted as out of order. Each cause has its own remedy.
type Cause uint8

// The causes.
const (
	TooLate      Cause = iota // it came after its wait, and a later record of its key had gone
	Crowded                   // the queues had no room to wait for it
	KeyOrder                  // it follows a later record of its key, and no wait would swap them
	AfterTimer                // the timer of its key had fired, or its row had expired
	NewerRow                  // Join has found a row with a later time
	LateResult                // it is the result of a window, and that of a later window had gone
	QuietResult               // it is the result of a window, and a busier task had sent that of a window that ends with it
	MissedWindow              // some of its windows were closed

	Causes // their number
)

// noteOrder counts the head of an input if a later record of its key has gone before it.
func (st *StageTask) noteOrder(in *Input, g *group) {
	r, f := in.head(), in.feed
	if in.next == &in.front.entry || r.Key == nil || st.task.layout.Plan.ArrivalOrder {
		return
	}
	// The rows of a first load are meant to go before older records, and Versioned keeps the rows that those need.
	remember := st.load.inputs == nil && !f.versioned
	log := uint64(slices.Index(st.inputs, in)+1)<<48 ^ uint64(r.writer)<<32 ^ r.origin
	found := g.latest.Compare(maphash.Bytes(keySeed, r.Key), in.next.OwnPlace(), log, remember)

	// Windows count the records that they miss. No option would correct the order of these: the results of other windows,
	// and the records of one partition.
	suitsWindows := f.spread > 0 || (found.SameLog && r.origin != 0)
	closedTogether := f.spread > 0 && found.By <= f.spread
	switch {
	case !found.Late:
	case found.SameLog && f.Writer == nil: // the order of a key in an input topic is the one that its producers chose
	case f.onlyWindows && suitsWindows:
	case found.SameLog && closedTogether: // a task sends those in the same order in each run
	case closedTogether:
		st.OutOfOrder(QuietResult)
	case f.spread > 0 && !found.SameLog:
		st.OutOfOrder(LateResult)
	case found.SameLog && st.task.layout.Plan.Grace > 0: // without Grace, the log may be a whole partition; see origin
		st.OutOfOrder(KeyOrder)
	default:
		st.OutOfOrder(TooLate)
	}
}

// noteSwap prepares a warning if the current record gets the same new key as a later one of its partition, which the
// stage has sorted before it. With Grace that is the rule. Without it, the result depends on whether both have waited.
func (s *Shuffle) noteSwap(key []byte) {
	t, in := s.stageTask.task, s.stageTask.current.input
	isFromInputTopic := in != nil && in.feed.Writer == nil
	matters := key != nil && !s.feed.converges && t.layout.Plan.Grace == 0
	if !isFromInputTopic || !matters {
		return
	}

	offset := in.head().Offset
	hasOvertaken := in.queues.Lowest() < offset
	id := maphash.Bytes(keySeed, key) ^ uint64(s.feed.Writer.ID)
	if in.overtakers.IsLate(id, order.Place{Time: offset}, hasOvertaken) && t.Counts.Swapped == "" {
		t.Counts.Swapped = fmt.Sprint(in.head(), ", at ", s.feed.Writer.Label)
	}
}

// firedAfter reports whether the timer of a key has fired with a later time. remember is for a timer that fires.
func (s *Schedule) firedAfter(key []byte, time int64, remember bool) bool {
	return s.fired.IsLate(maphash.Bytes(keySeed, key), order.Place{Time: time}, remember)
}

// NoteSent remembers that the row of a key with a time has sent its result. It is for an operator without FireBefore.
func (s *Schedule) NoteSent(key []byte, time int64) { s.firedAfter(key, time+1, true) }

// MayHaveSent reports whether a row of a key with a time from then on has sent its result. Of the rows that were due
// before the task was built, nothing is known.
func (s *Schedule) MayHaveSent(key []byte, from int64) bool {
	return from <= s.dueAtStart || s.firedAfter(key, from, false)
}

// OutOfOrder counts the current item, once.
func (st *StageTask) OutOfOrder(cause Cause) {
	if st.current.counted {
		return
	}
	st.current.counted = true

	in := st.current.input
	isCrowded := func(other *Input) bool { return in.headTime <= other.queues.CrowdedTo }
	if cause == TooLate && slices.ContainsFunc(st.inputs, isCrowded) {
		cause = Crowded
	}

	c := &st.task.Counts.Disorder[cause]
	c.Records++
	if c.First != "" { // the warning names only one
		return
	}
	if in == nil {
		c.First = fmt.Sprint("a result of a timer or window of ", st)
	} else {
		c.First = fmt.Sprint(in.head(), ", with the time ", timeText(in.headTime))
	}
}

// Disorder counts the records that have missed their turn for one cause.
type Disorder struct {
	Records int64
	First   string
}

// OutOfOrder returns the sum of all causes.
func (c *Counts) OutOfOrder() int64 {
	sum := c.Compacted
	for _, d := range c.Disorder {
		sum += d.Records
	}
	return sum
}

// liveWithin is how far behind an input may be, and still expect all versions of its rows. The cleaner spares a log's
// active segment, and runs every 15 s.
const liveWithin = 60_000

// Gaps is a part of the past of a joined table in which fetches have skipped offsets. Those may be rows that are gone,
// or only transaction markers and aborted records. The driver finds out which, and clears it if no row is gone.
type Gaps struct {
	From, To int64 // offsets
	At       int64 // the clock at the last such fetch; zero if there was none
	Removed  bool  // the driver has found that rows are gone
}

// noteGaps notes a fetch of some records that ends before an offset.
func (in *Input) noteGaps(records int, end, now int64) {
	from := max(in.received, 0)
	isPast := in.readAt < now-liveWithin && in.feed.fillsJoin
	if !isPast || end-from <= int64(records) {
		return
	}
	if in.Gaps.At == 0 {
		in.Gaps.From = from
	}
	in.Gaps.To = end
	in.Gaps.At = now
}

// Joined counts a record of Join if it may have needed another row. since is the time of the row that it has found.
func (st *StageTask) Joined(time, since int64) {
	switch {
	case since > time:
		st.OutOfOrder(NewerRow)
	case slices.ContainsFunc(st.task.Inputs, func(in *Input) bool { return time < in.Gaps.At }):
		st.task.Counts.Compacted++
	}
}

// Hazards describes the places where the graph itself lets a backlog give other results than a live run.
func (l *Layout) Hazards() (list []string) {
	p := l.Plan
	if p.ArrivalOrder {
		return nil
	}
	for _, f := range p.Inputs {
		if f.sorted && !l.sorts(f) {
			list = append(list, fmt.Sprintf("%d tasks are too many to sort the topic %q", l.Tasks, f.Topic))
		}
		if f.loop && f.stage.needsOrder {
			list = append(list, fmt.Sprintf("a stage reads what it has written to %q, and cannot wait for that",
				f.Topic))
		}
	}

	// A timer fires by the records that reach its operator, so the other records of its stage may be ahead of it.
	meetsOthers := func(n *Node) bool { return n.HasTimers || (len(n.Parents) > 1 && p.leadsTo(n, needsOrder)) }
	endsStage := func(n *Node) bool { return p.reads[n.ID] != nil }
	for _, n := range p.nodes {
		if n.HasTimers && p.follows(n, meetsOthers, endsStage) {
			list = append(list, "the results of timers of "+n.Label+" meet other records or timers. "+
				"Call Repartition on them")
		}
	}
	return list
}
