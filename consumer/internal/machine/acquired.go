package machine

import (
	"cmp"
	"slices"
	"time"
)

// AnswerKind is the acknowledgement type of a share group (KIP-932). The values are those of the protocol.
type AnswerKind int8

// The acknowledgement types.
const (
	Gap AnswerKind = iota // there is no record at this offset
	Accept
	Release
	Reject
	Renew
)

func (k AnswerKind) String() string {
	return [...]string{"gap", "accept", "release", "reject", "renew"}[k]
}

// An Answer is the acknowledgement of a range of offsets, from First to Last inclusive.
type Answer struct {
	First, Last int64
	Kind        AnswerKind
}

// LoanState is the state of an acquired record.
//
//	Held ──Renew──► RenewalDue ──Renewals──► Renewing ──Renewed──► Held, or Fixed if the broker refuses
//	each of these ──Answer──► Answered
//	each of these ──End──► Lapsed
type LoanState int8

// The states of a Loan.
const (
	Held LoanState = iota
	RenewalDue
	Renewing
	Fixed // still locked, but the broker has rejected its renewal
	Answered
	Lapsed
)

// A Loan is a record that a member of a share group has acquired. Its acquisition lock expires at Until.
type Loan[T any] struct {
	Item   T
	Offset int64
	Until  time.Time
	State  LoanState
}

// Open reports whether the record may still be acknowledged.
func (l *Loan[T]) Open() bool { return l.State < Answered }

// Loans holds the acquired records of one partition, and their acknowledgements that are not sent yet.
//
// A broker applies all acknowledgements of a partition in a request, or none. So Loans keeps out those that could make
// the rest fail: late ones, overlapping ranges, and renewals, which a group may forbid.
type Loans[T any] struct {
	fetches [][]Loan[T] // one slice for each fetch, sorted by offset
	open    int
	acks    []Answer
	renew   bool
}

// Add stores the records of a fetch. It returns earlier acquisitions of the same offsets, which the broker has
// forgotten.
func (p *Loans[T]) Add(lot []Loan[T]) (stale []*Loan[T]) {
	for i, old := range p.fetches {
		for len(old) > 0 && !old[0].Open() {
			old = old[1:]
		}
		p.fetches[i] = old
		if len(old) == 0 || len(lot) == 0 || old[len(old)-1].Offset < lot[0].Offset {
			continue
		}
		for j := range old {
			_, again := slices.BinarySearchFunc(lot, old[j].Offset, func(l Loan[T], at int64) int { return cmp.Compare(l.Offset, at) })
			if again && old[j].Open() {
				stale = append(stale, &old[j])
			}
		}
	}
	p.fetches = slices.DeleteFunc(append(p.fetches, lot), func(l []Loan[T]) bool { return len(l) == 0 })
	p.open += len(lot)
	return stale
}

// Len returns the number of records that may still be acknowledged.
func (p *Loans[T]) Len() int { return p.open }

// All yields the records that may still be acknowledged.
func (p *Loans[T]) All(yield func(*Loan[T]) bool) {
	for _, lot := range p.fetches {
		for i := range lot {
			if lot[i].Open() && !yield(&lot[i]) {
				return
			}
		}
	}
}

// Answer queues an acknowledgement. It returns false if the record is already acknowledged, or its lock has expired.
func (p *Loans[T]) Answer(now time.Time, l *Loan[T], kind AnswerKind) bool {
	switch {
	case !l.Open() || !now.Before(l.Until):
		return false
	case kind != Renew:
		p.close(l, Answered)
		p.Say(Answer{l.Offset, l.Offset, kind})
	case l.State == Held:
		l.State, p.renew = RenewalDue, true
	}
	return true
}

// End drops an acquired record without acknowledging it.
func (p *Loans[T]) End(now time.Time, l *Loan[T]) {
	p.close(l, Lapsed)
	if now.Before(l.Until) {
		l.Until = now
	}
}

func (p *Loans[T]) close(l *Loan[T], s LoanState) {
	l.State = s
	p.open--
	if p.open == 0 {
		p.fetches, p.renew = nil, false
	}
}

// Say queues an acknowledgement for offsets that are not tracked as a Loan, such as gaps.
func (p *Loans[T]) Say(a Answer) { p.acks = appendAck(p.acks, a) }

func appendAck(list []Answer, a Answer) []Answer {
	if n := len(list); n > 0 && list[n-1].Last+1 == a.First && list[n-1].Kind == a.Kind {
		list[n-1].Last = a.Last
		return list
	}
	return append(list, a)
}

// Answers removes and returns the queued acknowledgements, ready for a request.
func (p *Loans[T]) Answers() []Answer {
	list := p.acks
	p.acks = nil
	return inOrder(list)
}

// inOrder sorts acknowledgements, merges adjacent ranges, and keeps one for each offset.
func inOrder(list []Answer) []Answer {
	slices.SortStableFunc(list, func(a, b Answer) int { return cmp.Compare(a.First, b.First) })
	out := list[:0]
	for _, a := range list {
		if len(out) > 0 {
			a.First = max(a.First, out[len(out)-1].Last+1)
		}
		if a.First <= a.Last {
			out = appendAck(out, a)
		}
	}
	return out
}

// Renewals removes and returns the queued renewals. Call Renewed with their result.
func (p *Loans[T]) Renewals() (list []Answer) {
	if !p.renew {
		return nil
	}
	p.renew = false
	for l := range p.All {
		if l.State == RenewalDue {
			l.State, list = Renewing, appendAck(list, Answer{l.Offset, l.Offset, Renew})
		}
	}
	return inOrder(list)
}

// Renewed applies the result of Renewals: the new expiry of the locks, or zero if the broker rejected them. It returns
// the affected records.
func (p *Loans[T]) Renewed(until time.Time) (list []*Loan[T]) {
	for l := range p.All {
		if l.State != Renewing {
			continue
		}
		l.State, list = Fixed, append(list, l)
		if !until.IsZero() {
			l.State, l.Until = Held, until
		}
	}
	return list
}
