package output

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// Partition holds the uncommitted output of one input partition. The zero value is empty.
type Partition struct {
	ahead []ahead // sorted by seq
	ready []*Output
	taken []*Output // by the open transaction
	use   Use

	readied     uint64 // see Readied
	hasRejected bool   // see Reject
	listState
}

// ahead is an Output that waits for an earlier record.
type ahead struct {
	*Output
	seq   uint64
	since time.Time
}

// Use is the memory of held output, in bytes.
type Use struct {
	Ahead int64
	Ready int64 // includes the output in the open transaction
	// Due is what the next transactions have to write: Ready, and Ahead if Seal is likely to make that ready.
	Due int64
}

// Total returns all bytes.
func (u Use) Total() int64 { return u.Ahead + u.Ready }

// Use returns the partition's memory.
func (p *Partition) Use() Use {
	use := p.use
	switch {
	case p.hasRejected: // it may wait for long, and must not stop the other partitions
	case p.seals && !p.unsealable:
		use.Due = use.Total()
	default:
		use.Due = use.Ready
	}
	return use
}

// Add takes the output of a finished record with that sequence number. Advance must follow.
func (p *Partition) Add(now time.Time, seq uint64, o *Output) {
	o.first = o.Next.Offset - 1
	p.use.Ahead += o.memory()
	p.ahead = slices.Insert(p.ahead, p.countBefore(seq), ahead{o, seq, now})
}

func (p *Partition) countBefore(seq uint64) int {
	n, _ := slices.BinarySearchFunc(p.ahead, seq, func(a ahead, seq uint64) int { return cmp.Compare(a.seq, seq) })
	return n
}

// All is higher than any sequence number.
const All = math.MaxUint64

// Advance takes the sequence number of the first unfinished record, or All if there is none.
func (p *Partition) Advance(unfinished uint64) {
	if !p.refused {
		p.makeReady(p.countBefore(unfinished))
	}
}

// makeReady moves the first n Outputs that are ahead.
func (p *Partition) makeReady(n int) {
	for _, a := range p.ahead[:n] {
		a.List = p.list
		p.use.Ahead -= a.memory()
		p.use.Ready += a.memory()
		p.ready = append(p.ready, a.Output)
	}
	p.readied += uint64(n)
	clear(p.ahead[:n])
	if n == len(p.ahead) {
		p.ahead = p.ahead[:0]
	} else {
		p.ahead = p.ahead[n:]
	}
}

// Append is Add and Advance for a record that no unfinished one precedes, and no finished one follows. It is for
// quick calls: it copies o, which the caller may use again, and allocates once for many of them. Refused must be false.
func (p *Partition) Append(o *Output) {
	p.readied++
	size := o.mergedSize()
	if n := len(p.ready); n > 0 && o.Observers == nil {
		last := p.ready[n-1]
		if last.List == p.list && last.absorbs(o) {
			last.merge(o)
			return
		}
		size = max(size, min(2*len(last.data), mergedBytes)/size*size)
	}

	own := &Output{List: p.list, Observers: o.Observers, data: make([]byte, 0, size), first: o.Next.Offset - 1, merged: true}
	own.merge(o)
	p.use.Ready += own.memory()
	p.ready = append(p.ready, own)
}

// Ready reports whether there is output for Take.
func (p *Partition) Ready() bool { return p.takeable(1) > 0 }

// AllTaken reports whether the offset may pass all finished records, as far as their output is concerned.
func (p *Partition) AllTaken() bool { return len(p.ready) == 0 && !p.refused }

// InTransaction reports whether the open transaction has output of the partition.
func (p *Partition) InTransaction() bool { return len(p.taken) > 0 }

// Readied counts the input records whose output has become ready.
func (p *Partition) Readied() uint64 { return p.readied }

// Take returns the oldest ready output for a transaction, and how many bytes of room are left. The last Output, or the
// last piece of Seal, may exceed the room, because it cannot be split. Committed or Aborted must follow.
func (p *Partition) Take(room int64) (taken []*Output, left int64) {
	n := p.takeable(room)
	p.taken = slices.Clone(p.ready[:n])
	for _, o := range p.taken {
		room -= o.payload
	}
	p.ready = slices.Delete(p.ready, 0, n)
	return p.taken, room
}

// Committed forgets the result of Take, and returns its memory.
func (p *Partition) Committed() (freed int64) {
	for _, o := range p.taken {
		freed += o.memory()
	}
	p.use.Ready -= freed
	p.taken = nil
	return freed
}

// Aborted makes the result of Take ready again. It returns false if that was empty, or DropAll has come since.
func (p *Partition) Aborted() (kept bool) {
	kept = len(p.taken) > 0
	p.ready = slices.Insert(p.ready, 0, p.taken...)
	p.taken = nil
	return kept
}

// DropAhead is called when the unfinished records are dropped, as by a seek. It returns the output that goes with them.
func (p *Partition) DropAhead() (dropped []*Output) {
	for _, a := range p.ahead {
		dropped = append(dropped, a.Output)
	}
	p.ahead, p.use.Ahead = nil, 0
	p.SetList(nil)
	return dropped
}

// DropAll empties the partition. It returns all output but that of the open transaction, which may yet commit.
func (p *Partition) DropAll() (dropped []*Output) {
	dropped = append(p.DropAhead(), p.ready...)
	*p = Partition{readied: p.readied, listState: listState{seals: p.seals}}
	return dropped
}

// Uncommitted returns the position from which the input has to be read again if all output is dropped. done is
// the position below which all records are finished; its offset is -1 if it is unknown.
func (p *Partition) Uncommitted(done machine.Position) machine.Position {
	lower := func(o *Output) {
		if done.Offset < 0 || o.first < done.Offset {
			done = machine.Position{Offset: o.first, Epoch: -1}
		}
	}
	for _, o := range p.ready {
		lower(o)
	}
	for _, a := range p.ahead {
		lower(a.Output)
	}
	return done
}

// AheadSince returns since when output has waited for an earlier record, or zero if none does.
func (p *Partition) AheadSince() time.Time {
	if len(p.ahead) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(p.ahead, func(a, b ahead) int { return a.since.Compare(b.since) }).since
}
