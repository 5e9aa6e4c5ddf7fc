package sharepartition

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// The acknowledge types of the protocol.
const (
	Gap     int8 = 0 // there is no record at this offset
	Accept  int8 = 1
	Release int8 = 2
	Reject  int8 = 3
	Renew   int8 = 4 // restarts the acquisition lock
)

// An Acknowledgement covers a range of records. Kinds has one type for the whole range, or one for each record.
type Acknowledgement struct {
	Span
	Kinds []int8
}

// Check validates the ranges and types of acknowledgements. renew is whether the request declared that it has renewals.
func Check(acks []Acknowledgement, renew bool) errcode.Code {
	before := int64(-1)
	for _, a := range acks {
		badRange := a.First > a.Last || a.First < before
		badKindCount := len(a.Kinds) == 0 || (len(a.Kinds) > 1 && int64(len(a.Kinds)) != a.Last-a.First+1)
		if badRange || badKindCount {
			return errcode.InvalidRequest
		}
		for _, k := range a.Kinds {
			unknown := k < Gap || k > Renew
			if unknown || (k == Renew && !renew) {
				return errcode.InvalidRequest
			}
		}
		before = a.Last
	}
	return errcode.None
}

// Acknowledge applies all of a member's acknowledgements, or none. The Write is nil if there is nothing to store,
// because all records are below the start offset or were only renewed.
func (p *Partition) Acknowledge(now time.Time, member string, acks []Acknowledgement) (*Write, errcode.Code) {
	w := p.propose()
	for _, a := range acks {
		if code := p.applyAck(now, w, member, a); code != errcode.None {
			p.rollBack(w.ID)
			return nil, code
		}
	}
	return w.finish(p), errcode.None
}

func (p *Partition) applyAck(now time.Time, w *Write, member string, a Acknowledgement) errcode.Code {
	if a.Last < p.start {
		return errcode.None
	}
	first := max(a.First, p.start)
	batches := p.between(first, a.Last)
	switch {
	case len(p.batches) == 0 || (len(batches) == 0 && first < p.batches[0].first):
		return errcode.InvalidRecordState
	case len(batches) == 0 || batches[len(batches)-1].last < a.Last:
		return errcode.InvalidRequest // not acquired yet
	}
	for i := 0; i < len(a.Kinds); {
		kind := a.Kinds[i]
		from := a.First
		to := a.Last
		if len(a.Kinds) > 1 {
			from = a.First + int64(i)
			for i++; i < len(a.Kinds) && a.Kinds[i] == kind; i++ {
			}
			to = a.First + int64(i) - 1
		} else {
			i++
		}
		if to < p.start {
			continue
		}
		if code := p.decide(now, w, member, max(from, p.start), to, kind); code != errcode.None {
			return code
		}
	}
	return errcode.None
}

// decide marks records that member has acquired with their proposed next state.
func (p *Partition) decide(now time.Time, w *Write, member string, first, last int64, kind int8) errcode.Code {
	code := errcode.None
	if kind == Renew && !p.Renewal {
		return errcode.InvalidRecordState
	}
	p.each(first, last, func(r *run) {
		switch {
		case r.state != Acquired || r.write != 0 || r.owner != member:
			code = errcode.InvalidRecordState
		case code != errcode.None:
		case kind == Renew:
			r.until = now.Add(p.Lock)
		default:
			r.write = w.ID
			r.to = p.nextState(kind, r.count)
			r.rejected = kind == Reject
		}
	})
	return code
}

// nextState returns the state that an acknowledge type leads to after count deliveries.
func (p *Partition) nextState(kind int8, count int16) State {
	switch {
	case kind == Accept:
		return Acknowledged
	case kind == Release && count < p.Limit:
		return Available
	case kind != Gap && p.DeadLetters:
		return Archiving
	}
	return Archived
}

// ReleaseAll releases all records of a member that has left.
func (p *Partition) ReleaseAll(member string) *Write {
	w := p.propose()
	for _, b := range p.batches {
		for i := range b.runs {
			if r := &b.runs[i]; r.state == Acquired && r.write == 0 && r.owner == member {
				r.write, r.to = w.ID, p.nextState(Release, r.count)
			}
		}
	}
	return w.finish(p)
}
