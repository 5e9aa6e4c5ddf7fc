package output

import (
	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// This file says which list goes with which output. The invariant: the committed offset and its list name exactly the
// inputs whose output is not committed.
//
// Each ready Output has the list that was current when it became ready. So a transaction may end after any of them, and
// commit its Next with the remainder of that list. Only Seal lets output pass an unfinished record. It makes a piece of
// several Outputs, whose list is true only for all of them together.

// listState is the part of a Partition that concerns lists.
type listState struct {
	list      *aside.List // which records have output that is ready or committed; may be nil
	inherited *aside.List

	seals      bool // the driver offers lists of its own
	unsealable bool // the last Seal has left output ahead
	refused    bool // the broker refuses list as too large, so nothing becomes ready before it has shrunk
}

// A Start is what a Partition begins with.
type Start struct {
	// List is the transactional list of the committed offset, or nil. Refused says that the broker no longer accepts it.
	List    *aside.List
	Refused bool
	// Seals says that the driver calls Seal with lists of its own, as it does for SetAside.
	Seals bool
}

// Begin comes before the first output.
func (p *Partition) Begin(s Start) {
	p.listState = listState{list: s.List, inherited: s.List, seals: s.Seals, refused: s.Refused && s.List != nil}
}

// List returns the list to commit with any offset that all ready output is before. Its method From gives the remainder.
func (p *Partition) List() *aside.List { return p.list }

// SetList replaces the list: after a seek that has only skipped records, or if a part has turned out to be of another log.
func (p *Partition) SetList(l *aside.List) {
	p.list = l
	p.refused = p.refused && l != nil
}

// IsInherited reports whether a list is that of Begin, so that going back to the committed offset would not replace it.
func (p *Partition) IsInherited(l *aside.List) bool { return l == p.inherited }

// Refused reports whether no offset may be committed, because its list would be too large.
func (p *Partition) Refused() bool { return p.refused }

// Progress is the state of a partition's records at one instant, in which all finished ones have been passed to Add.
type Progress struct {
	Done       machine.Position // all records below it are finished
	Unfinished uint64           // as for Advance
	List       *aside.List      // of the unfinished records from Done on; nil without Start.Seals, or if it would say nothing
}

// Seal makes all output ready that is ahead, as one piece, if the list has at most room bytes. A shorter list would make
// the next owner repeat output. So otherwise the output waits, and the former list stays.
func (p *Partition) Seal(now Progress, room int) {
	if list := p.covering(now.List); list != nil && Fits(list, room) {
		p.list, p.refused = list, false
		p.makePiece(len(p.ahead), now.Done)
	} else if p.refused && Fits(p.list.From(now.Done.Offset), room) {
		p.refused = false
		p.makePiece(p.countBefore(now.Unfinished), now.Done)
	}
	p.unsealable = len(p.ahead) > 0
}

// covering returns the transactional form of a list. It is nil if that ends before a record whose output has passed, or
// would pass now, as when offsets have gone backwards after a truncation.
func (p *Partition) covering(l *aside.List) *aside.List {
	if l == nil {
		return nil
	}
	list := *l
	list.Transactional = true

	// The next owner takes a record with a higher leader epoch than the list's for a new one.
	if before := p.list.From(l.Start); before != nil {
		list.Epoch = max(list.Epoch, before.Epoch)
		if before.End > list.End {
			return nil
		}
	}
	for _, a := range p.ahead {
		list.Epoch = max(list.Epoch, a.Next.Epoch)
		if a.Next.Offset > list.End {
			return nil
		}
	}
	return &list
}

// makePiece makes the first n Outputs that are ahead ready, for one transaction with the offset done.
func (p *Partition) makePiece(n int, done machine.Position) {
	for i, a := range p.ahead[:n] {
		a.Next, a.joined = done, i < n-1
	}
	p.makeReady(n)
}

// spareBytes lets each remainder of a list fit too. Its entries never grow, but its offset may need more digits.
const spareBytes = 12

// Fits reports whether a list may be committed whole, as long as it lasts.
func Fits(l *aside.List, room int) bool {
	_, whole := l.Text(room - spareBytes)
	return whole
}

// takeable returns how many ready Outputs a transaction with that room can take.
func (p *Partition) takeable(room int64) (n int) {
	for i, o := range p.ready {
		if isRejected(o) || (i == n && room <= 0) {
			break
		}
		room -= o.payload
		if !o.joined {
			n = i + 1
		}
	}
	return n
}
