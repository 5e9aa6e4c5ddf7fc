package sharepartition

import "slices"

// MoveStart advances the start offset to the log start offset. Later acknowledgements of deleted records are ignored.
// Their locks expire without a Write; Apache Kafka writes empty updates for them.
func (p *Partition) MoveStart(logStart int64) {
	if logStart <= p.start {
		return
	}
	p.start, p.end = logStart, max(p.end, logStart)
	p.advance()
}

// archiveMissing archives the available records in [from, to), which compaction has removed from the log.
func (p *Partition) archiveMissing(from, to int64) {
	if from >= to {
		return
	}
	p.each(from, to-1, func(r *run) {
		if r.free() {
			r.state = Archived
		}
	})
}

// Discard archives the acquired records of aborted transactions, and returns got without them.
func (p *Partition) Discard(got []Acquisition, aborted []Span) []Acquisition {
	for _, s := range aborted {
		var kept []Acquisition
		for _, a := range got {
			first, last := max(a.First, s.First), min(a.Last, s.Last)
			if first > last {
				kept = append(kept, a)
				continue
			}
			p.each(first, last, func(r *run) { *r = run{first: r.first, last: r.last, state: Archived, count: r.count} })
			if a.First < first {
				kept = append(kept, Acquisition{Span{a.First, first - 1}, a.Count})
			}
			if a.Last > last {
				kept = append(kept, Acquisition{Span{last + 1, a.Last}, a.Count})
			}
		}
		got = kept
	}
	p.advance()
	return slices.Clip(got)
}
