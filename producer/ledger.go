package producer

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/runs"
)

// ledger has an entry for each record of a batch that waits for its result.
//
// Entries and encoded records normally match. Records that fail alone cause three exceptions:
//
//	Silent    The first encoded records have no entries. They have expired while the batch was in doubt.
//	Refused   These entries have no encoded records. Their errors wait, so that callbacks run in order.
//	Dropped   These entries have had their results. They and their records stay until the batch is rebuilt.
type ledger struct {
	Async   int   // entries with a callback from Submit
	NextAge int64 // a record that is added from this time on (Unix ms) begins an age
	Entries runs.List[Ack]

	Waiters     []waitingSend        // calls of Send
	Intercepted []*interceptedRecord // one for each entry, if there are interceptors
	ages        []age                // in order; the entries before the first are as old as the batch
	Silent      int
	Refused     map[int32]error
	Dropped     map[int]bool
}

// waitingSend is a call of Send and the index of its entry.
type waitingSend struct {
	Send *waiter
	At   int
}

// age is a range of entries that expire together. It ends where the next begins.
type age struct {
	first int
	added time.Time
}

// ageSteps is the number of ages in delivery.timeout.ms. A record loses less than one of them.
const ageSteps = 128

// BeginAge makes the next entry the first of an age.
func (g *ledger) BeginAge(now time.Time) {
	g.ages = append(g.ages, age{first: g.Entries.Len(), added: now})
}

// AddedAt returns about when an entry was added, and not a later time. opened is the time of the first.
func (g *ledger) AddedAt(entry int, opened time.Time) time.Time {
	for _, a := range slices.Backward(g.ages) {
		if a.first <= entry {
			return a.added
		}
	}
	return opened
}

// FirstAddedAfter returns the first entry that was added after t. The first of all was not.
func (g *ledger) FirstAddedAfter(t time.Time) int {
	for _, a := range g.ages {
		if a.added.After(t) {
			return a.first
		}
	}
	return g.Entries.Len()
}

// noEntry stands for the entry of a silent record.
const noEntry = -1

// EntryOfEachRecord returns the entries of the encoded records, in order.
func (g *ledger) EntryOfEachRecord() []int {
	entries := slices.Repeat([]int{noEntry}, g.Silent)
	for i := range g.Entries.Len() {
		if !g.IsRefused(i) {
			entries = append(entries, i)
		}
	}
	return entries
}

// IsRefused reports whether the broker has refused the record of an entry.
func (g *ledger) IsRefused(entry int) bool { return g.Refused[int32(entry)] != nil }

// Drop marks an entry that has had its result, and whose record must not be sent.
func (g *ledger) Drop(entry int) {
	if g.Dropped == nil {
		g.Dropped = map[int]bool{}
	}
	g.Dropped[entry] = true
}

// Live returns how many entries have a record that is to be sent.
func (g *ledger) Live() int {
	n := g.Entries.Len() - len(g.Dropped)
	for entry := range g.Refused {
		if !g.Dropped[int(entry)] {
			n--
		}
	}
	return n
}

// Subset returns a ledger with the entries that are wanted and not dropped, and no silent records. Its first age begins
// at its first entry.
func (g *ledger) Subset(opened time.Time, wanted func(entry int) bool) ledger {
	keep := func(i int) bool { return wanted(i) && !g.Dropped[i] }
	out := ledger{Entries: g.Entries.Filter(keep), NextAge: g.NextAge}
	moved := make([]int, g.Entries.Len()) // the new index of each entry that is kept
	added, ages := opened, g.ages
	n := 0
	for i := range moved {
		for len(ages) > 0 && ages[0].first <= i {
			added, ages = ages[0].added, ages[1:]
		}
		if !keep(i) {
			continue
		}
		moved[i] = n
		if n == 0 || added.After(out.ages[len(out.ages)-1].added) {
			out.ages = append(out.ages, age{first: n, added: added})
		}
		if len(g.Intercepted) > 0 {
			out.Intercepted = append(out.Intercepted, g.Intercepted[i])
		}
		if g.IsRefused(i) {
			out.Refuse(n, g.Refused[int32(i)])
		}
		n++
	}
	for _, w := range g.Waiters {
		if keep(w.At) {
			out.Waiters = append(out.Waiters, waitingSend{w.Send, moved[w.At]})
		}
	}
	out.Async = out.Entries.WithCallback() - len(out.Waiters)
	return out
}

// Refuse gives an entry an error of its own.
func (g *ledger) Refuse(entry int, err error) {
	if g.Refused == nil {
		g.Refused = map[int32]error{}
	}
	g.Refused[int32(entry)] = err
}

// Reset empties the ledger for the next batch, and keeps its memory.
func (g *ledger) Reset() {
	g.Entries.Reset()
	clear(g.Waiters)
	clear(g.Intercepted)
	*g = ledger{Entries: g.Entries, Waiters: g.Waiters[:0], Intercepted: g.Intercepted[:0], ages: g.ages[:0]}
}
