package commits

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/aside"
)

// The coordinator keeps the commit that it receives last. So a request that has had no response can arrive after its
// retry, and undo later commits. For the offset of a transaction that means duplicates, and a quiet partition has no
// next transaction to put it right. A Partition therefore remembers both offsets; see Restore.
//
// An idle partition gets a plain commit if no transaction can refresh its offset: with Tx.SendOffsets, or while a
// transaction of Session.Consume stays open for 30 s. A member that leaves its group fences its own late commits. One
// with Assign or InstanceID does not, so its commit can still arrive after a clean stop.

const (
	// lateFor is how long after a commit a broker may still apply an earlier one, whose request had timed out.
	lateFor = 2 * time.Minute
	// maxDoubts limits doubts.offsets.
	maxDoubts = 32
)

// doubts are the last commits of which a request may still be on its way.
type doubts struct {
	offsets []int64
	latest  time.Time
}

// Doubt takes a commit that has failed, or was sent more than once.
func (p *Partition) Doubt(now time.Time, offset int64) {
	kept := p.doubts.offsets[max(len(p.doubts.offsets)-maxDoubts, 0):]
	p.doubts = doubts{append(kept, offset), now}
}

// isLate reports whether such a commit explains that the broker holds this offset. Without a membership a reset may
// explain it too, so the doubt ends.
func (p *Partition) isLate(now time.Time, offset int64) bool {
	return slices.Contains(p.doubts.offsets, offset) && (p.settings.Member || now.Sub(p.doubts.latest) < lateFor)
}

// UndoneBy returns the offset of the last transaction, if the one found is of a late commit that undoes it. Otherwise it
// returns nil. While a key waits, transactions change only the list.
func (p *Partition) UndoneBy(now time.Time, found Offset) *Offset {
	last := p.ofTransaction
	if last == nil || !p.isLate(now, found.At) {
		return nil
	}
	otherList := last.At == found.At && last.Metadata != found.Metadata && aside.IsTransactional(last.Metadata)
	if last.At > found.At || otherList {
		return last
	}
	return nil
}

// MayBeUndone reports whether a partition that is given up needs a last lookup, for a late commit that the regular
// lookups may have missed.
func (p *Partition) MayBeUndone(now time.Time) bool {
	recent := now.Sub(p.doubts.latest) < lateFor+2*RepeatEvery
	return recent && slices.ContainsFunc(p.doubts.offsets, func(offset int64) bool { return p.UndoneBy(now, Offset{At: offset}) != nil })
}

// StoredByTransaction takes an offset that a transaction has committed.
func (p *Partition) StoredByTransaction(o Offset) { p.ofTransaction = &o }

// RepeatInTransaction returns the Repeat that the next transaction has to commit, or nil.
func (p *Partition) RepeatInTransaction() *Offset { return p.repeat }

// TakeRepeat returns that Repeat for a transaction that reports no outcome. If it fails, the next lookup makes another.
func (p *Partition) TakeRepeat() Offset {
	o := *p.repeat
	p.repeat = nil
	return o
}

// TransactionCommitted is called when a transaction with an offset of the partition has committed.
func (p *Partition) TransactionCommitted() { p.repeat, p.refusal.err = nil, nil }

// TransactionAborted drops the repeat, which may be outdated by the next transaction.
func (p *Partition) TransactionAborted() { p.repeat = nil }

// FoundAfterAbort takes the group's offset after a transaction that seemed to fail, and has sent the given offset. It
// reports whether the transaction has committed after all, as when only its response was lost.
func (p *Partition) FoundAfterAbort(found Offset, sent int64) (committed bool) {
	before := p.committed.Offset
	p.committed, p.list = PositionOf(found), listOf(found)
	if found.At == before || (before < 0 && found.At != sent) {
		return false
	}
	p.ofTransaction = &found
	return true
}
