package machine

import (
	"slices"

	"github.com/ottla-kafka/ottla/consumer"
)

// With EventTime a tombstone has only its timestamp. Among old events that is of another clock, but a live delete of an
// old row looks the same. So it takes its turn at its timestamp, and moves no time.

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
		f.dated = slices.ContainsFunc(f.readers, func(reader *Node) bool { return reader.Dated })
		f.dropsNulls = !slices.ContainsFunc(f.readers, matters)
	}
}

// drops reports whether a record is a tombstone that no operator gets.
func (in *Input) drops(r *consumer.Record) bool { return in.feed.dropsNulls && r.Value == nil }

// valuesEndAfter is how long after the last value of a partition its tombstones move time again. Otherwise the windows
// of a topic that has only deletes would never close.
const valuesEndAfter = 60_000

// isUndated reports whether a record is a tombstone that must move no time. Call it in the order of the offsets.
func (in *Input) isUndated(r *consumer.Record) bool {
	if !in.feed.dated {
		return false
	}
	at := r.Timestamp.UnixMilli()
	if r.Value != nil || in.valueAt == 0 {
		in.valueAt = at
	}
	return r.Value == nil && at-in.valueAt < valuesEndAfter
}
