package output

import (
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/producer"
)

// Output that a broker has rejected keeps its slot among the ready output, until a dead letter replaces it or the broker
// accepts it after all. So no call is repeated, and each list stays true. Meanwhile no transaction takes its piece, or
// anything after it.

// Reject marks the output of one input in the open transaction. It does nothing if DropAll has come since Take.
func (p *Partition) Reject(input int64, cause error) {
	i := slices.IndexFunc(p.taken, func(o *Output) bool {
		return o.first == input || (o.merged && o.first < input && input < o.Next.Offset)
	})
	if i < 0 {
		return
	}

	parts := []*Output{p.taken[i]}
	if whole := parts[0]; whole.merged {
		parts = whole.split()
		p.use.Ready -= whole.memory()
		for _, o := range parts {
			p.use.Ready += o.memory()
		}
		p.taken = slices.Concat(p.taken[:i], parts, p.taken[i+1:]) // the caller of Take still has the old slice
	}
	for _, o := range parts {
		if o.first == input {
			o.Rejection, p.hasRejected = cause, true
		}
	}
}

// split returns one Output for each input of a merged one.
func (o *Output) split() (parts []*Output) {
	var reader Reader
	for reader.Open(o); reader.Next(); {
		if n := len(parts); n == 0 || parts[n-1].first != reader.Input {
			next := machine.Position{Offset: reader.Input + 1, Epoch: -1}
			parts = append(parts, &Output{Next: next, List: o.List, first: reader.Input})
		}
		parts[len(parts)-1].Add(&reader.Record)
	}
	last := parts[len(parts)-1]
	last.Next, last.Observers = o.Next, o.Observers // output with observers has only one input
	return parts
}

// Rejected returns the first Output that is rejected, or nil. No transaction may be open.
func (p *Partition) Rejected() *Output {
	if !p.hasRejected {
		return nil
	}
	return p.ready[slices.IndexFunc(p.ready, isRejected)]
}

func isRejected(o *Output) bool { return o.Rejection != nil }

// Replace puts a dead letter into the slot of a rejected Output. It returns false if DropAll has come since Rejected.
func (p *Partition) Replace(rejected, letter *Output) (kept bool) {
	i := slices.Index(p.ready, rejected)
	if i < 0 {
		return false
	}
	letter.Next, letter.List = rejected.Next, rejected.List
	letter.first, letter.joined = rejected.first, rejected.joined
	p.ready[i] = letter
	p.use.Ready += letter.memory() - rejected.memory()
	p.hasRejected = slices.ContainsFunc(p.ready, isRejected)
	return true
}

// Accepted follows a trial in which the broker has accepted rejected output. The config of its topic has changed, so all
// output gets another chance.
func (p *Partition) Accepted() {
	for _, o := range p.ready {
		o.Rejection = nil
	}
	p.hasRejected = false
}

// Records yields the records of an Output that is not merged.
func (o *Output) Records(yield func(r *producer.Record, _ *producer.Ack, large bool) bool) {
	var reader Reader
	for reader.Open(o); reader.Next() && yield(&reader.Record, nil, o.Large); {
	}
}
