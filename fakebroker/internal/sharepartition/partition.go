package sharepartition

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
)

// Settings are the configs of the group. They may differ from call to call.
type Settings struct {
	Lock        time.Duration // share.record.lock.duration.ms
	Limit       int16         // share.delivery.count.limit
	MaxLocks    int64         // share.partition.max.record.locks: from the start offset on
	Renewal     bool          // share.renew.acknowledge.enable
	DeadLetters bool          // rejected and undeliverable records go to a dead letter topic
}

// splitThreshold returns the delivery count from which a batch is delivered in smaller parts.
func (s *Settings) splitThreshold() int16 { return max(2, (s.Limit+1)/2) }

// A Partition is the leader's state of one share partition. It is not safe for concurrent use.
type Partition struct {
	Settings
	start   int64    // all records below it are finished
	end     int64    // the offset after the last record ever acquired
	batches []*batch // in order; there may be gaps between them
	writes  uint64   // last id of a Write
	freed   bool     // records may have become available since Next last found none
}

// New returns a Partition with the state that the share coordinator has stored. Records without a stored state are
// available. start is the stored start offset or, if that is -1, the one that the group's configs select.
//
// New also returns the dead letters that still have to be written.
func New(s Settings, start int64, state []share.Batch) (*Partition, []DeadLetter) {
	p := &Partition{Settings: s, start: start, end: start, freed: true}
	var dead []DeadLetter
	for _, b := range state {
		first := max(b.First, p.end)
		if first > b.Last {
			continue
		}
		if first > p.end {
			p.batches = append(p.batches, newBatch(run{first: p.end, last: first - 1}))
		}
		p.batches = append(p.batches, newBatch(run{first: first, last: b.Last, state: State(b.State), count: b.Count}))
		p.end = b.Last + 1
		if b.State == share.Archiving {
			dead = append(dead, DeadLetter{First: first, Last: b.Last, Count: b.Count, Rejected: b.Count < s.Limit})
		}
	}
	p.advance()
	return p, dead
}

// Start is the first offset that is not finished.
func (p *Partition) Start() int64 { return p.start }

// Next returns the offset to read from: the first available record, or else End.
func (p *Partition) Next() int64 {
	if p.freed {
		for _, b := range p.batches {
			for i := range b.runs {
				if b.runs[i].free() {
					return b.runs[i].first
				}
			}
		}
		p.freed = false
	}
	return p.end
}

// End returns the first offset that has never been acquired.
func (p *Partition) End() int64 { return p.end }

// Full reports whether the lock limit is reached and no record is available for redelivery.
func (p *Partition) Full() bool { return p.Next() == p.end && p.end-p.start >= p.MaxLocks }

// advance moves the start offset past finished records.
func (p *Partition) advance() {
	for len(p.batches) > 0 {
		b := p.batches[0]
		i := slices.IndexFunc(b.runs, func(r run) bool { return r.last >= p.start && (r.write != 0 || !r.state.final()) })
		if i >= 0 {
			p.start = max(p.start, b.runs[i].first)
			b.trim(p.start)
			return
		}
		p.batches[0] = nil
		p.batches = p.batches[1:]
	}
	p.batches = nil
	p.start = p.end
}

// each calls f for the runs from first to last. It splits runs at those offsets.
func (p *Partition) each(first, last int64, f func(*run)) {
	for _, b := range p.between(first, last) {
		b.change(first, last, f)
	}
}

// between returns the batches that have records between two offsets.
func (p *Partition) between(first, last int64) []*batch {
	from, _ := slices.BinarySearchFunc(p.batches, first, func(b *batch, first int64) int {
		if b.last < first {
			return -1
		}
		return 1
	})
	to := from
	for to < len(p.batches) && p.batches[to].first <= last {
		to++
	}
	return p.batches[from:to]
}

// A Range is records in one state, as tests see them.
type Range struct {
	First, Last int64
	State       State
	Count       int16
	Member      string
	Until       time.Time // end of the lock
}

// Ranges returns the state of everything from the start offset on that was ever acquired.
func (p *Partition) Ranges() []Range {
	var all []Range
	for _, b := range p.batches {
		for _, r := range b.runs {
			all = append(all, Range{First: r.first, Last: r.last, State: r.state, Count: r.count, Member: r.owner, Until: r.until})
		}
	}
	return all
}
