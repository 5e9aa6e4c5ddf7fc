// Package runs keeps the callback and the timestamp of each record of a batch. Consecutive records mostly have the same
// ones, and then share an entry. That saves a write to memory for each record, and work for the garbage collector.
package runs

// List has the callbacks and timestamps of one batch. A is what a callback gets. The zero value is empty.
type List[A any] struct {
	last  entry[A] // a copy of the last entry, which is likely in the cache
	count int
	all   []entry[A]
}

type entry[A any] struct {
	done      func(A, error)
	timestamp int64
	first     int // index of its first record
}

// Run is a range of records with the same callback and timestamp.
type Run[A any] struct {
	Done       func(A, error) // nil if the records have no callback
	Timestamp  int64
	First, End int
}

// Len returns the number of records.
func (l *List[A]) Len() int { return l.count }

// Extend adds a record to the last run if it belongs there. Otherwise it returns false, and the caller must call Add.
func (l *List[A]) Extend(done func(A, error), timestamp int64) bool {
	if !same(done, l.last.done) || timestamp != l.last.timestamp || l.count == 0 {
		return false
	}
	l.count++
	return true
}

// Add adds a record that begins a run.
func (l *List[A]) Add(done func(A, error), timestamp int64) {
	l.last = entry[A]{done, timestamp, l.count}
	l.all = append(l.all, l.last)
	l.count++
}

// Runs returns the number of runs.
func (l *List[A]) Runs() int { return len(l.all) }

// Run returns one of the runs, which are in the order of the records.
func (l *List[A]) Run(i int) Run[A] {
	e, end := &l.all[i], l.count
	if i+1 < len(l.all) {
		end = l.all[i+1].first
	}
	return Run[A]{e.done, e.timestamp, e.first, end}
}

// WithCallback returns the number of records that have a callback.
func (l *List[A]) WithCallback() (n int) {
	for i := range l.Runs() {
		if r := l.Run(i); r.Done != nil {
			n += r.End - r.First
		}
	}
	return n
}

// Filter returns a new list with the records for whose index keep returns true.
func (l *List[A]) Filter(keep func(i int) bool) (out List[A]) {
	for i := range l.Runs() {
		r := l.Run(i)
		for at := r.First; at < r.End; at++ {
			if keep(at) && !out.Extend(r.Done, r.Timestamp) {
				out.Add(r.Done, r.Timestamp)
			}
		}
	}
	return out
}

// maxKept is the most entries whose memory Reset keeps.
const maxKept = 1 << 16

// Reset empties the list for the next batch.
func (l *List[A]) Reset() {
	clear(l.all)
	*l = (List[A]{all: l.all[:0]})
	if cap(l.all) > maxKept {
		l.all = nil
	}
}
