package ledger

import (
	"slices"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// A Buffer is what a partition has beside the records that are set aside.
type Buffer struct {
	Unfinished []Record
	// Started is the position after the last record that a handler has got, or that was set aside.
	Started machine.Position
	// Known is the offset below which each record is finished, set aside, or in Unfinished.
	Known int64
}

// waiting is the unfinished records of one group.
type waiting struct {
	first []int64 // some of their offsets, with the lowest; all of them if there are fewer than hashFrom
	count int
	open  bool // the former owner's list covers more of them, which are not read yet
}

// List returns the list to commit with the offset start, or nil if there is nothing to say. What is not read yet stays
// as the former owner has listed it. The cost depends on the keys and the buffer, and not on the records set aside.
func (l *Ledger) List(log uint32, start int64, b Buffer, former *aside.List) *aside.List {
	list := &aside.List{Log: log, Start: start, End: min(b.Started.Offset, b.Known), Epoch: b.Started.Epoch}
	if former.From(start) != nil && former.End >= list.End {
		// If no record has arrived yet, nothing has shown that the former list is of this log. So it keeps its own id.
		list.Log = former.Log
		list.End, list.Epoch = former.End, former.Epoch
	}
	groups := l.waitingBefore(list.End, b.Unfinished)

	unread := former.From(max(b.Known, start))
	if unread != nil {
		for _, e := range unread.Entries {
			if w := groups[group{true, int64(e.Hash)}]; e.Keyed && w != nil {
				w.open = true
				w.first = append(w.first, e.Offset)
			} else {
				list.Entries = append(list.Entries, e)
			}
		}
	}
	for g, w := range groups {
		list.Waiting += int64(w.count)
		list.Entries = l.appendEntries(list.Entries, g, w)
	}

	if unread != nil {
		list.Waiting = max(list.Waiting, former.Waiting)
	} else if list.Waiting == list.End-start && !slices.ContainsFunc(list.Entries, hasAttempts) {
		return nil
	}
	return list.From(start)
}

func hasAttempts(e aside.Entry) bool { return e.Attempts > 0 }

func (l *Ledger) waitingBefore(end int64, buffered []Record) map[group]*waiting {
	groups := map[group]*waiting{}
	for g, records := range l.groups {
		w := &waiting{count: firstFrom(records, end)}
		for _, r := range records[:min(w.count, hashFrom)] {
			w.first = append(w.first, r.offset)
		}
		groups[g] = w
	}

	for _, r := range buffered {
		if r.Offset >= end {
			continue
		}
		g := r.group()
		if groups[g] == nil {
			groups[g] = &waiting{}
		}
		groups[g].first = append(groups[g].first, r.Offset)
		groups[g].count++
	}
	return groups
}

func (l *Ledger) appendEntries(entries []aside.Entry, g group, w *waiting) []aside.Entry {
	if g.keyed && (w.count >= hashFrom || w.open) {
		offset := slices.Min(w.first)
		return append(entries, aside.Entry{Offset: offset, Keyed: true, Hash: uint32(g.id), Attempts: l.attempts[offset]})
	}
	for _, offset := range w.first {
		entries = append(entries, aside.Entry{Offset: offset, Attempts: l.attempts[offset]})
	}
	return entries
}
