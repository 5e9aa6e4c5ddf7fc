package commits

import (
	"time"

	"github.com/ottla-kafka/ottla/client/seam/aside"
)

// This file has the events of a partition whose commits are the transactions of Transform; see InTransaction.

// LeaveToTransaction makes InTransaction return what AfterLookup has decided for the offset found.
func (p *Partition) LeaveToTransaction(c Commit, found Offset) {
	switch c.Reason {
	case Repeat:
		p.repeat = &c.Offset
	case Restore:
		p.committed, p.list = PositionOf(found), listOf(found) // so Automatic sees a change
	}
}

// StoredInTransaction takes a result of InTransaction that is committed. progress is as for Stored.
func (p *Partition) StoredInTransaction(c Commit, progress func() Progress) {
	p.TransactionCommitted()
	if c.Reason != Repeat {
		p.Queued() // a lookup that is under way may have found the offset before
		p.Stored(c.Offset, progress)
		p.StoredByTransaction(c.Offset)
	}
}

// A Restart describes a partition that looks up its offset again, although its owner has not changed.
type Restart struct {
	From   Position // of the first record that is not known to be committed; its offset is -1 if it is unknown
	Sent   int64    // the offset of the last transaction, whatever its outcome, or -1
	Chosen bool     // the application has set the position, so the group's offset may be unrelated to From
}

// Successor returns the state for the restart.
func (p *Partition) Successor() Partition {
	next := New(p.settings)
	next.stored = p.stored
	next.active, next.repeat = false, nil
	return next
}

// RestartAt returns where the partition goes on, given the group's stable offset. That is the start, unless the group
// has none, or the application has chosen a position and nothing was committed since. The list is what a transactional one
// says from there on, or nil.
func (p *Partition) RestartAt(now time.Time, r Restart, found Offset) (Position, *aside.List) {
	if last := p.UndoneBy(now, found); last != nil {
		found = *last
	}
	from := PositionOf(found)
	neverLookedUp := p.committed.Offset < 0 && found.At != r.Sent
	unchanged := found.At == p.committed.Offset || neverLookedUp
	if found.At < 0 || (r.Chosen && unchanged) {
		from = r.From
	}

	if !aside.IsTransactional(found.Metadata) {
		return from, nil
	}
	list, _ := aside.Parse(found.At, found.Metadata)
	return from, list.From(from.Offset)
}
