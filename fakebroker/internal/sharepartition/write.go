package sharepartition

import "github.com/ottla-kafka/ottla/fakebroker/internal/share"

// A Write is a state change for the share coordinator to store. The caller reports the result to Written.
type Write struct {
	// ID marks the records that wait for this Write. It is 0 if the change has already taken effect.
	ID       uint64
	Start    int64
	Complete int32 // finished records at or after Start
	Batches  []share.Batch
}

// A DeadLetter is a range of records to write to the dead letter topic. The caller then calls DeadLetterWritten.
type DeadLetter struct {
	First, Last int64
	Count       int16 // deliveries
	Rejected    bool  // by a member; otherwise the delivery limit was reached
	apart       bool
}

// Parts splits d by acquisition lock, which is how Apache Kafka archives records.
func (d DeadLetter) Parts() (all []DeadLetter) {
	for _, s := range (Span{d.First, d.Last}).locks(d.apart) {
		all = append(all, DeadLetter{First: s.First, Last: s.Last, Count: d.Count, Rejected: d.Rejected})
	}
	return all
}

func (p *Partition) propose() *Write {
	p.writes++
	return &Write{ID: p.writes}
}

// finish collects the records marked with w's id. It returns nil if there are none.
func (w *Write) finish(p *Partition) *Write {
	for _, b := range p.batches {
		for i := range b.runs {
			if r := &b.runs[i]; r.write == w.ID {
				w.Batches = append(w.Batches, share.Batch{First: r.first, Last: r.last, State: share.DeliveryState(r.to), Count: r.count})
			}
		}
	}
	return w.withProgress(p)
}

// withProgress sets Start and Complete. It returns nil if w has no batches.
func (w *Write) withProgress(p *Partition) *Write {
	if len(w.Batches) == 0 {
		return nil
	}
	w.Start = p.start
	for _, b := range p.batches {
		for i := range b.runs {
			if b.runs[i].done() {
				w.Complete += int32(b.runs[i].size())
			}
		}
	}
	return w
}

// Written applies the result of a Write. Success moves its records to their next state, and failure removes their
// marks. A Write with id 0 is never undone. The caller must write the returned dead letters.
func (p *Partition) Written(w *Write, ok bool) []DeadLetter {
	if !ok && w.ID != 0 {
		p.rollBack(w.ID)
		return nil
	}
	var dead []DeadLetter
	for _, b := range p.batches {
		for i := range b.runs {
			r := &b.runs[i]
			if w.ID == 0 || r.write != w.ID {
				continue
			}
			if r.to == Archiving {
				dead = append(dead, DeadLetter{First: r.first, Last: r.last, Count: r.count, Rejected: r.rejected, apart: b.apart})
			}
			*r = run{first: r.first, last: r.last, state: r.to, count: r.count}
			p.freed = p.freed || r.state == Available
		}
		b.join()
	}
	p.advance()
	return dead
}

func (p *Partition) rollBack(id uint64) {
	for _, b := range p.batches {
		for i := range b.runs {
			if r := &b.runs[i]; r.write == id {
				r.write = 0
				r.to = Available
				r.rejected = false
			}
		}
		b.join()
	}
}

// DeadLetterWritten archives the records of d, after their dead letter was written or has failed permanently.
func (p *Partition) DeadLetterWritten(d DeadLetter) *Write {
	w := &Write{}
	p.each(d.First, d.Last, func(r *run) {
		if r.state == Archiving {
			r.state = Archived
			w.Batches = append(w.Batches, share.Batch{First: r.first, Last: r.last, State: share.Archived, Count: r.count})
		}
	})
	return w.withProgress(p)
}
