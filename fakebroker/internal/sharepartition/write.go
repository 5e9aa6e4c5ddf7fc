package sharepartition

import "github.com/ottla-kafka/ottla/fakebroker/internal/share"

// A Write is what the share coordinator has to be told. Written says what became of it.
type Write struct {
	// ID names those records whose state hangs on it; 0 when it is only news.
	ID       uint64
	Start    int64
	Complete int32 // records from Start on that are finished
	Batches  []share.Batch
}

// A DeadLetter is records that were given up and have to go to the dead letter topic. DeadLetterWritten ends it.
type DeadLetter struct {
	First, Last int64
	Count       int16 // deliveries
	Rejected    bool  // by a member; else it was delivered too often
	apart       bool
}

// Parts returns the records lock by lock, which is how Apache Kafka archives them.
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

// finish collects what is proposed; nil when it is nothing.
func (w *Write) finish(p *Partition) *Write {
	for _, b := range p.batches {
		for i := range b.runs {
			if r := &b.runs[i]; r.write == w.ID {
				w.Batches = append(w.Batches, share.Batch{First: r.first, Last: r.last, State: share.DeliveryState(r.to), Count: r.count})
			}
		}
	}
	return w.news(p)
}

// news completes a Write that has its batches.
func (w *Write) news(p *Partition) *Write {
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

// Written makes a proposal the state, or takes it back when the coordinator did not take it; mere news stay true. The dead
// letters are to be written now.
func (p *Partition) Written(w *Write, ok bool) []DeadLetter {
	if !ok && w.ID != 0 {
		p.takeBack(w.ID)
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

func (p *Partition) takeBack(id uint64) {
	for _, b := range p.batches {
		for i := range b.runs {
			if r := &b.runs[i]; r.write == id {
				r.write, r.to, r.rejected = 0, Available, false
			}
		}
		b.join()
	}
}

// DeadLetterWritten archives what has its dead letter, or cannot have one.
func (p *Partition) DeadLetterWritten(d DeadLetter) *Write {
	w := &Write{}
	p.each(d.First, d.Last, func(r *run) {
		if r.state == Archiving {
			r.state = Archived
			w.Batches = append(w.Batches, share.Batch{First: r.first, Last: r.last, State: share.Archived, Count: r.count})
		}
	})
	return w.news(p)
}
