package machine

import (
	"fmt"
	"slices"
)

// With EventTime a tombstone has only its timestamp. Among old events that is of another clock: it holds up the rest of
// its partition, and moves time to the present. A live delete of an old row looks the same, and must wait for its turn.
// So only tombstones that no operator uses are taken out. For the others there is a warning.

// Nulls says what a node does with a null value.
type Nulls uint8

// The ways to treat a null.
const (
	UsesNulls   Nulls = iota // in any way
	SkipsNulls               // it has no result, and changes no row
	PassesNulls              // unchanged
)

// findUnusedNulls finds the feeds with EventTime whose tombstones all operators skip.
func (p *Plan) findUnusedNulls() {
	skips := func(n *Node) bool { return n.Nulls == SkipsNulls }
	uses := func(n *Node) bool { return n.Nulls == UsesNulls }
	matters := func(reader *Node) bool { return !reader.Dated || p.follows(reader, uses, skips) }
	for _, f := range p.Inputs {
		f.dropsNulls = !slices.ContainsFunc(f.readers, matters)
	}
}

// dropsHead reports whether the decoded head is a tombstone that no operator gets.
func (in *Input) dropsHead() bool {
	return in.feed.dropsNulls && in.headErr == nil && in.head().Value == nil
}

// warnBehindTombstone is how much older than a tombstone the next value may be without a warning.
const warnBehindTombstone = 3_600_000

// noteTombstone prepares a warning if the head of an input, which was processed, has an EventTime well before the
// timestamp of the tombstone before it. No rule can mend that: the value may just as well be a late one.
func (st *StageTask) noteTombstone(in *Input) {
	r, tombstone := in.head(), in.tombstone
	if r.Value == nil {
		in.tombstone = max(tombstone, in.headTime)
		return
	}
	in.tombstone = 0
	ownTime := in.headTime > 0 && in.headTime != r.Timestamp.UnixMilli()
	matters := st.ordered || len(st.schedules) > 0 || len(st.shuffles) > 0
	if ownTime && matters && tombstone-in.headTime > warnBehindTombstone {
		st.task.Counts.Tombstone = fmt.Errorf("the record at offset %d of %s has the EventTime %s, and the tombstone "+
			"before it the timestamp %s", r.Offset, in.TopicPartition, timeText(in.headTime), timeText(tombstone))
	}
}
