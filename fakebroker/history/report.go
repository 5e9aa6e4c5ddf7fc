package history

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Finding is a kind of anomaly.
type Finding string

// What Check can find. Names in brackets are the usual ones in papers about databases.
const (
	// LostWrite: an acknowledged record was not read, although records before and after it were.
	LostWrite Finding = "lost write"
	// Unseen: an acknowledged record was not read, although its topic was read to the end (Drained).
	Unseen Finding = "unseen"
	// Duplicate: the same value is at two offsets.
	Duplicate Finding = "duplicate"
	// InconsistentOffset: readers got different values for one offset.
	InconsistentOffset Finding = "inconsistent offset"
	// Phantom: a value was read that was never sent.
	Phantom Finding = "phantom"
	// AbortedRead: a record was read although its send failed or its transaction was aborted (G1a).
	AbortedRead Finding = "aborted read"
	// DirtyRead: a record was read before its transaction began to commit.
	DirtyRead Finding = "dirty read"
	// Torn: only a part of a transaction took effect.
	Torn Finding = "torn transaction"
	// Circular: transactions read each other's records in a circle (G1c).
	Circular Finding = "circular reads"
	// PollSkip: a consumer skipped a record between two polls, without a seek or a new assignment.
	PollSkip Finding = "poll skip"
	// IntPollSkip: a consumer skipped a record within one poll.
	IntPollSkip Finding = "int poll skip"
	// NonmonotonicPoll: a consumer went back between two polls, without a seek or a new assignment.
	NonmonotonicPoll Finding = "nonmonotonic poll"
	// IntNonmonotonicPoll: a consumer went back within one poll.
	IntNonmonotonicPoll Finding = "int nonmonotonic poll"
	// NonmonotonicSend: the records of one process are in another order in the partition.
	NonmonotonicSend Finding = "nonmonotonic send"
	// IntNonmonotonicSend: the records of one transaction are in another order in the partition.
	IntNonmonotonicSend Finding = "int nonmonotonic send"
	// RealTimeOrder: a record is before another one that was acknowledged before it was sent.
	RealTimeOrder Finding = "real-time order"
	// BeyondProcessed: a group committed an offset after a record that was not processed.
	BeyondProcessed Finding = "committed beyond processed"
	// ProcessedTwice: two committed transactions processed the same record for the same group.
	ProcessedTwice Finding = "processed twice"
	// TwoOwners: a process committed offsets of a partition that its group had given to another process.
	TwoOwners Finding = "two owners"
	// OffsetsBack: a committed offset was lower than an earlier one.
	OffsetsBack Finding = "offsets went back"
	// AbortedOffsets: a process fetched a committed offset that was never committed.
	AbortedOffsets Finding = "aborted offsets"
)

// maxShown is the most anomalies of one kind in a Report. Others are only counted.
const maxShown = 5

// Anomaly is one violation, with the operations that prove it.
type Anomaly struct {
	Finding Finding
	Text    string // what is wrong, and where
	Ops     []Op
}

// String returns the anomaly in a few lines.
func (a Anomaly) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s", a.Finding, a.Text)
	for i := range a.Ops {
		fmt.Fprintf(&b, "\n    %s", a.Ops[i])
	}
	return b.String()
}

// Report is the result of Check.
type Report struct {
	Anomalies []Anomaly       // up to five of each kind
	Count     map[Finding]int // all of them, by kind
	// These count what was checked.
	Ops, Sends, Reads, Committed, Aborted, Open int
}

// Has reports whether there is an anomaly of this kind.
func (r *Report) Has(f Finding) bool { return r.Count[f] > 0 }

// Err returns nil if Check found no anomaly, otherwise an error with the text of String.
func (r *Report) Err() error {
	if len(r.Anomalies) == 0 {
		return nil
	}
	return errors.New("history: " + r.String())
}

// Findings returns the kinds that were found, sorted.
func (r *Report) Findings() []Finding {
	return slices.Sorted(maps.Keys(r.Count))
}

// String returns what was checked and what was found.
func (r *Report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d operations: %d sends, %d records read, %d transactions committed, %d aborted, %d open",
		r.Ops, r.Sends, r.Reads, r.Committed, r.Aborted, r.Open)
	if len(r.Anomalies) == 0 {
		b.WriteString("; no anomalies")
	}
	for _, a := range r.Anomalies {
		fmt.Fprintf(&b, "\n%s", a)
	}
	for _, f := range r.Findings() {
		if n := r.Count[f]; n > maxShown {
			fmt.Fprintf(&b, "\n%s: %d more", f, n-maxShown)
		}
	}
	return b.String()
}

func (r *Report) find(f Finding, ops []*Op, format string, args ...any) {
	r.Count[f]++
	if r.Count[f] > maxShown {
		return
	}
	a := Anomaly{Finding: f, Text: fmt.Sprintf(format, args...)}
	for _, o := range ops {
		if o != nil {
			a.Ops = append(a.Ops, *o)
		}
	}
	slices.SortFunc(a.Ops, func(x, y Op) int { return x.Index - y.Index })
	a.Ops = slices.CompactFunc(a.Ops, func(x, y Op) bool { return x.Index == y.Index })
	r.Anomalies = append(r.Anomalies, a)
}
