package sharepartition

import "time"

// A Span is a range of offsets.
type Span struct{ First, Last int64 }

// A Fetch describes a member's request for records and the batches that were read for it.
type Fetch struct {
	Member string
	Offset int64  // where the read started, from Next
	Log    []Span // the batches of the log that were read; at least one

	MaxRecords int64
	// Exact makes MaxRecords a strict limit. Otherwise whole batches are acquired, and the last may exceed it.
	Exact bool
	// BatchSize is the preferred size of a newly acquired batch. Batches end only where the log's batches do.
	BatchSize int64
}

// An Acquisition is a range of records that a member has acquired.
type Acquisition struct {
	Span
	Count int16 // delivery count, including this delivery
}

// Acquire locks available records for a member and returns them.
func (p *Partition) Acquire(now time.Time, f Fetch) []Acquisition {
	a := acquiring{Partition: p, Fetch: f, until: now.Add(p.Lock), first: f.Log[0].First, last: f.Log[len(f.Log)-1].Last}
	a.wanted = min(f.MaxRecords, p.MaxLocks-(p.end-p.start))
	if a.wanted <= 0 && f.Offset < p.end { // at the lock limit, only redeliveries are possible
		a.wanted, a.last = min(f.MaxRecords, p.end-f.Offset), min(a.last, p.end-1)
	}
	if a.wanted <= 0 || a.last < p.start {
		return nil
	}
	p.archiveMissing(f.Offset, a.first)
	a.run()
	return a.got
}

// acquiring holds the state of one call of Acquire.
type acquiring struct {
	*Partition
	Fetch
	until       time.Time
	first, last int64 // the offsets that may be acquired
	wanted      int64 // records; a strict limit with Exact
	taken       int64
	got         []Acquisition
}

func (a *acquiring) run() {
	next := max(a.first, a.start)
	for _, b := range a.between(a.first, a.last) {
		next = b.last + 1
		if a.taken >= a.wanted {
			return
		}
		nearLimit := b.deliveries(a.first, a.last) >= a.splitThreshold()
		if nearLimit && a.taken > 0 {
			return
		}
		before := a.taken
		a.take(b)
		if nearLimit && a.taken > before {
			return
		}
	}
	if a.taken < a.wanted && next <= a.last {
		a.acquireNew(next)
	}
}

// deliveries returns the highest delivery count among the available records from first to last.
func (b *batch) deliveries(first, last int64) (most int16) {
	for i := range b.runs {
		if r := &b.runs[i]; r.free() && r.last >= first && r.first <= last {
			most = max(most, r.count)
		}
	}
	return most
}

// take acquires the available records of b. Near the delivery limit it takes only half of the batch, then a quarter,
// and for the last delivery one record.
func (a *acquiring) take(b *batch) {
	most := b.size()
	if a.Exact {
		most = min(most, a.wanted-a.taken)
	}
	var taken int64
	var spans []Span
	for i := range b.runs {
		r := &b.runs[i]
		if !r.free() || r.last < a.first || r.first > a.last {
			continue
		}
		if r.count >= a.splitThreshold() {
			most = min(most, max(1, b.size()>>(r.count-a.splitThreshold()+1)))
		}
		last := a.Limit > 2 && r.count == a.Limit-1
		if (last && taken > 0) || taken >= most {
			break
		}
		s := Span{max(r.first, a.first), min(r.last, a.last)}
		s.Last = min(s.Last, s.First+most-taken-1)
		if last {
			s.Last = s.First
		}
		taken += s.Last - s.First + 1
		spans = append(spans, s)
		if last {
			break
		}
	}
	a.taken += taken
	whole := len(a.got)
	for _, s := range spans {
		b.change(s.First, s.Last, func(r *run) {
			r.state = Acquired
			r.owner = a.Member
			r.until = a.until
			r.count++
			if n := len(a.got); n > whole && a.got[n-1].Last+1 == r.first && a.got[n-1].Count == r.count {
				a.got[n-1].Last = r.last
				return
			}
			a.got = append(a.got, Acquisition{Span{r.first, r.last}, r.count})
		})
	}
}

// acquireNew acquires records that have never been delivered.
func (a *acquiring) acquireNew(first int64) {
	p, last := a.Partition, a.last
	first = max(first, p.end)
	if first > last {
		return
	}
	left := a.wanted - a.taken
	if left < last-first+1 {
		last = min(last, a.endOfLogBatch(first+left-1))
	}
	if len(p.batches) == 0 {
		p.start = first
	}
	p.end = max(p.end, last+1)
	if a.Exact {
		b := newBatch(run{first: first, last: last})
		p.batches = append(p.batches, b)
		mine := min(last, first+left-1)
		b.change(first, mine, a.lock)
		p.freed = p.freed || mine < last
		return
	}
	if last-first+1 > a.BatchSize {
		for _, s := range a.Log {
			if s.First <= last && s.First-first >= max(1, a.BatchSize) {
				a.add(first, s.First-1)
				first = s.First
			}
		}
	}
	a.add(first, last)
}

func (a *acquiring) add(first, last int64) {
	r := run{first: first, last: last}
	a.lock(&r)
	a.batches = append(a.batches, newBatch(r))
}

// lock acquires a run for its first delivery.
func (a *acquiring) lock(r *run) {
	r.state = Acquired
	r.count = 1
	r.owner = a.Member
	r.until = a.until
	a.taken += r.size()
	a.got = append(a.got, Acquisition{Span{r.first, r.last}, 1})
}

// endOfLogBatch returns the last offset of the log batch that contains offset, or offset itself if none does.
func (a *acquiring) endOfLogBatch(offset int64) int64 {
	for _, s := range a.Log {
		if s.First <= offset && offset <= s.Last {
			return s.Last
		}
	}
	return offset
}
