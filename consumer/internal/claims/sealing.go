package claims

import (
	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
)

// This file drives the lists of a Transform; see output.Partition.Seal. g.mu is held in the methods of Claim.

// A Sealer is a tracker that passes its progress to Held.Seal.
type Sealer interface{ Seal() }

// Seal is output.Partition.Seal. The caller holds the lock under which records finish.
func (h *Held) Seal(now output.Progress, room int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state.Seal(now, room)
	if h.state.Use() != h.counted { // otherwise the sender would wake itself
		h.changed()
	}
}

// List is output.Partition.List.
func (h *Held) List() *aside.List {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state.List()
}

// Refused is output.Partition.Refused.
func (h *Held) Refused() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state.Refused()
}

// seal makes the output ready that may pass unfinished records. After a seek in a drain, the tracker has no records.
func (cl *Claim) seal() {
	if cl.Held == nil || cl.limit != nil || cl.Cell == nil {
		return
	}
	cl.followTopic()
	if t, seals := cl.tracker.(Sealer); seals && (cl.Held.sender.SetsAside || cl.Held.Refused()) {
		t.Seal()
	}
}

// outputList returns the list of the records whose output transactions have committed, or will commit next. It is nil
// unless transactions commit the offsets.
func (cl *Claim) outputList() *aside.List {
	list := cl.inherited.List()
	switch {
	case cl.Held != nil:
		return cl.Held.List()
	case cl.Group.committer.get() == byTransactions && list != nil && list.Transactional:
		return list
	}
	return nil
}

// keepOutputList follows forgetRecords, for a seek after which the records of the list must not be processed again.
func (cl *Claim) keepOutputList(list *aside.List) {
	cl.inherit(list)
	if cl.Held != nil {
		cl.Held.update(func(p *output.Partition) { p.SetList(list) })
	}
}

// lowerRoom follows a transaction that the broker may have refused for the size of a list. Only the longest one is known
// to be too large. Its output is sealed with it, so its partition goes back to the committed offset and list.
func (s *sender) lowerRoom(x *transaction, failure error) {
	var longest *transactionPart
	length := 0
	for i := range x.parts {
		if n := commits.RefusedList(x.parts[i].commit.Offset, failure); n > length {
			longest, length = &x.parts[i], n
		}
	}
	if longest == nil {
		return
	}

	g := s.g
	g.lowerListRoom(length)
	g.mu.Lock()
	defer g.mu.Unlock()
	if cl := longest.of.Claim; cl.Held == longest.held && longest.commit.Reason != commits.Repeat {
		inherited := false
		cl.Held.update(func(p *output.Partition) { inherited = p.IsInherited(longest.list) })
		cl.goBack(inherited)
	}
}
