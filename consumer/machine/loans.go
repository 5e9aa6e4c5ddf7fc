package machine

import (
	"cmp"
	"slices"
	"time"
)

// AnswerKind is what a member of a share group says about a record. The numbers are those of the protocol.
type AnswerKind int8

// The kinds of answers.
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

// An Answer is about a range of offsets.
type Answer struct {
	First, Last int64
	Kind        AnswerKind
}

// LoanState is the state of a Loan.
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
	Fixed // held, and cannot be renewed
	Answered
	Lapsed
)

// A Loan is a record that a member of a share group has until its lock ends.
type Loan[T any] struct {
	Item   T
	Offset int64
	Until  time.Time
	State  LoanState
}

// Open reports whether the member may still answer.
func (l *Loan[T]) Open() bool { return l.State < Answered }

// Loans are the records that a member has of one partition, and its answers that are not sent yet.
//
// A broker takes all answers of a request about a partition, or none. So Loans keeps out what would spoil the rest: late answers,
// ranges that overlap, and renewals, which a group may forbid.
type Loans[T any] struct {
	lots    [][]Loan[T] // one for each fetch, by offset
	open    int
	answers []Answer
	renew   bool
}

// Add takes the records of a fetch, and returns older loans of the same records. The broker has forgotten those.
func (p *Loans[T]) Add(lot []Loan[T]) (stale []*Loan[T]) {
	for i, old := range p.lots {
		for len(old) > 0 && !old[0].Open() {
			old = old[1:]
		}
		if p.lots[i] = old; len(old) == 0 || len(lot) == 0 || old[len(old)-1].Offset < lot[0].Offset {
			continue
		}
		for j := range old {
			_, again := slices.BinarySearchFunc(lot, old[j].Offset, func(l Loan[T], at int64) int { return cmp.Compare(l.Offset, at) })
			if again && old[j].Open() {
				stale = append(stale, &old[j])
			}
		}
	}
	p.lots = slices.DeleteFunc(append(p.lots, lot), func(l []Loan[T]) bool { return len(l) == 0 })
	p.open += len(lot)
	return stale
}

// Len is the number of open loans.
func (p *Loans[T]) Len() int { return p.open }

// All yields the open loans.
func (p *Loans[T]) All(yield func(*Loan[T]) bool) {
	for _, lot := range p.lots {
		for i := range lot {
			if lot[i].Open() && !yield(&lot[i]) {
				return
			}
		}
	}
}

// Answer notes an answer. It reports false if the record has one already, or its lock has ended.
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

// End ends an open loan without an answer.
func (p *Loans[T]) End(now time.Time, l *Loan[T]) {
	if p.close(l, Lapsed); now.Before(l.Until) {
		l.Until = now
	}
}

func (p *Loans[T]) close(l *Loan[T], s LoanState) {
	l.State = s
	if p.open--; p.open == 0 {
		p.lots, p.renew = nil, false
	}
}

// Say notes an answer about offsets that are no loans.
func (p *Loans[T]) Say(a Answer) { p.answers = appendAnswer(p.answers, a) }

func appendAnswer(list []Answer, a Answer) []Answer {
	if n := len(list); n > 0 && list[n-1].Last+1 == a.First && list[n-1].Kind == a.Kind {
		list[n-1].Last = a.Last
		return list
	}
	return append(list, a)
}

// Answers takes the answers for a request.
func (p *Loans[T]) Answers() []Answer {
	list := p.answers
	p.answers = nil
	return inOrder(list)
}

// inOrder sorts answers, joins neighbours, and keeps one answer for each offset.
func inOrder(list []Answer) []Answer {
	slices.SortStableFunc(list, func(a, b Answer) int { return cmp.Compare(a.First, b.First) })
	out := list[:0]
	for _, a := range list {
		if len(out) > 0 {
			a.First = max(a.First, out[len(out)-1].Last+1)
		}
		if a.First <= a.Last {
			out = appendAnswer(out, a)
		}
	}
	return out
}

// Renewals takes the renewals for a request. Renewed follows.
func (p *Loans[T]) Renewals() (list []Answer) {
	if !p.renew {
		return nil
	}
	p.renew = false
	for l := range p.All {
		if l.State == RenewalDue {
			l.State, list = Renewing, appendAnswer(list, Answer{l.Offset, l.Offset, Renew})
		}
	}
	return inOrder(list)
}

// Renewed takes the outcome of Renewals: the new end of the locks, or zero if the broker refused. It returns the loans concerned.
func (p *Loans[T]) Renewed(until time.Time) (list []*Loan[T]) {
	for l := range p.All {
		if l.State != Renewing {
			continue
		}
		if l.State, list = Fixed, append(list, l); !until.IsZero() {
			l.State, l.Until = Held, until
		}
	}
	return list
}
