package machine

import (
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/client"
)

// With EventTime a tombstone has only its timestamp. Among old events that is of another clock: it would move time to
// the present, and hold up the rest of its partition. So there it counts as the highest event time of its partition.
//
// A live delete in a table of old rows looks the same in its partition. So the tombstone still waits for the records of
// other inputs that were written before it, and its results and timers have its timestamp.

// Nulls says what a node does with a null value.
type Nulls uint8

// The ways to treat a null.
const (
	UsesNulls   Nulls = iota // in any way
	SkipsNulls               // it has no result, and changes no row
	PassesNulls              // unchanged
	DeletesRows              // of its store; it has no result if there is no row
)

// oldAfter is how long before its timestamp an event must be to count as old.
const oldAfter = 60_000

// maxLag is how long after an event a live pipeline may write its record.
const maxLag = 3_600_000

// nullEffects says what the tombstones of a feed can do.
type nullEffects struct {
	dated  bool     // the feed has EventTime
	tables []*Store // they delete rows there, which no other feed writes
	others bool     // they have other effects, too
	timed  bool     // timers, versions or a repartition topic get their timestamps
}

func (p *Plan) findNullEffects() {
	skips := func(n *Node) bool { return n.Nulls == SkipsNulls }
	uses := func(n *Node) bool { return n.Nulls != PassesNulls }
	timed := func(n *Node) bool { return p.reads[n.ID] != nil || (n.Timed && n.Nulls != DeletesRows) }
	ownTable := func(n *Node) bool { return n.Nulls == DeletesRows && len(p.feeds[n.ID]) == 1 }
	for _, n := range p.nodes {
		e := &p.feeds[n.ID][0].nulls
		if ownTable(n) {
			e.tables = append(e.tables, n.Stores[0])
		}
		if n.Role == Source {
			e.dated = e.dated || n.Dated
			e.others = e.others || p.follows(n, uses, func(n *Node) bool { return skips(n) || ownTable(n) })
			e.timed = e.timed || p.follows(n, timed, skips)
		}
	}
}

// tombstones is what an input with EventTime knows to place them.
type tombstones struct {
	// The value with the highest event time so far. Both are zero if none is known. Commits keep them.
	time, timestamp int64

	atHead bool // the head is a tombstone
	old    bool // it counts as that value's time
	idle   bool // it changes nothing

	// Since that value: the highest time that a tombstone gave to an operator, and the time below which a value would
	// have gone before the records that have overtaken one. They are only for the warning.
	reached, overtaken int64
}

// followsOldEvent reports whether a tombstone has a timestamp of the writer's clock, and the events before it are old.
// A timestamp well before that of the last value is an event time.
func (t *tombstones) followsOldEvent(timestamp int64) bool {
	return min(timestamp, t.timestamp)-t.time > oldAfter && timestamp >= t.timestamp-oldAfter
}

// placeTombstone sets the time by which the decoded head of an input takes its turn, if it is a tombstone.
func (st *StageTask) placeTombstone(in *Input) {
	if !in.feed.nulls.dated {
		return
	}
	t, timestamp := &in.tombstones, in.head().Timestamp.UnixMilli()
	t.atHead, t.old = in.head().Value == nil && in.headErr == nil && !st.isFuture(timestamp), false
	if !t.atHead {
		return
	}
	t.idle = st.nullsAreIdle(in.feed)
	t.old = t.followsOldEvent(timestamp) || (t.idle && t.timestamp == 0)
	in.headTime = timestamp
	if t.old && (t.idle || !st.mayHaveEarlier(timestamp, t.time)) {
		in.headTime = t.time
	}
}

// nullsAreIdle reports whether a tombstone of a feed would change nothing now. Its place does not matter then.
func (st *StageTask) nullsAreIdle(f *Feed) bool {
	return !f.nulls.others && !slices.ContainsFunc(f.nulls.tables, func(s *Store) bool { return st.Table(s).count > 0 })
}

// mayHaveEarlier reports whether the head of some input was written before a tombstone's timestamp, or has happened
// shortly before it: nearer to that than to the old events. A repartition topic does not say when its records entered
// the application.
func (st *StageTask) mayHaveEarlier(timestamp, old int64) bool {
	recent := timestamp - min(maxLag, (timestamp-old)/2)
	return slices.ContainsFunc(st.inputs, func(in *Input) bool {
		switch {
		case st.load.holds(in):
			return false
		case in.feed.Writer != nil:
			return true
		case !in.hasHead():
			return false
		}
		if !in.decoded {
			st.decode(in)
		}
		return in.head().Timestamp.UnixMilli() < timestamp || (recent < in.headTime && in.headTime < timestamp)
	})
}

// counted returns how far a time moves a clock. That is less for an old tombstone and its results.
func (st *StageTask) counted(time int64) int64 {
	if in := st.current.input; in != nil && in.tombstones.old && time == in.head().Timestamp.UnixMilli() {
		return in.tombstones.time
	}
	return time
}

// noteTombstones follows the head of an input, which was processed.
func (st *StageTask) noteTombstones(in *Input) {
	r, t := in.head(), &in.tombstones
	if t.atHead {
		timestamp := r.Timestamp.UnixMilli()
		if in.feed.nulls.timed && !t.idle {
			t.reached = max(t.reached, timestamp)
		} else if len(st.schedules) > 0 {
			t.reached = max(t.reached, st.counted(timestamp))
		}
		return
	}
	if st.ordered {
		st.noteOvertaken(in)
	}
	if !in.feed.nulls.dated || r.Value == nil {
		return
	}
	time, timestamp := slices.Min(in.headTimes), r.Timestamp.UnixMilli()
	if time < t.time || st.isFuture(time) {
		return
	}
	if time != timestamp && (time < t.reached-oldAfter || time < t.overtaken) {
		st.task.Counts.Tombstone = fmt.Errorf("the record at offset %d of %s follows a tombstone, and has the EventTime "+
			"%s. The task had reached %s", r.Offset, in.TopicPartition, timeText(time), timeText(max(t.reached, t.overtaken)))
	}
	*t = tombstones{time: time, timestamp: timestamp}
}

// noteOvertaken tells the tombstones that wait in other inputs about the head of in.
func (st *StageTask) noteOvertaken(in *Input) {
	for _, other := range st.inputs {
		if t := &other.tombstones; t.atHead && other.decoded {
			t.overtaken = max(t.overtaken, in.headTime)
			if other.feed.table && !in.feed.table { // a row of the same time goes first
				t.overtaken = max(t.overtaken, in.headTime+1)
			}
		}
	}
}

func timeNoteOf(tp client.TopicPartition) string {
	return fmt.Sprint(timeNote, tp.Topic, "/", tp.Partition)
}

// restoreTombstones gives an input its newest event, unless its offset was set back.
func (t *Task) restoreTombstones(in *Input) {
	note := t.saved.notes[timeNoteOf(in.TopicPartition)]
	if in.feed.nulls.dated && len(note) >= 3 && note[0] <= in.next.Offset {
		in.tombstones = tombstones{time: note[1], timestamp: note[2]}
	}
}
