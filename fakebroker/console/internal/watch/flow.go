package watch

import "time"

// Window is how much history a Flow keeps.
const Window = time.Minute

// Flow records how an offset has grown over time. It assumes even growth between two polls. An offset that does not
// change takes no memory.
type Flow struct {
	seen   time.Time
	offset int64
	steps  []step // only appended to, so older states can share it
}

type step struct {
	from, to   time.Time
	first, end int64
}

// at returns the flow with the offset of another poll added.
func (f Flow) at(now time.Time, offset int64) Flow {
	switch {
	case offset < f.offset || f.offset < 0 || now.Sub(f.seen) > Window:
		f.steps = nil
	case !now.After(f.seen):
		return f
	case offset > f.offset:
		f.steps = append(f.steps, step{f.seen, now, f.offset, offset})
	}
	for len(f.steps) > 0 && now.Sub(f.steps[0].to) > Window+time.Second {
		f.steps = f.steps[1:]
	}
	f.seen, f.offset = now, offset
	return f
}

// between returns the growth between two times.
func (s step) between(from, to time.Time) float64 {
	length := s.to.Sub(s.from)
	shared := min(length, to.Sub(s.from)) - max(0, from.Sub(s.from))
	return float64(s.end-s.first) * float64(max(0, shared)) / float64(length)
}

// rate returns the growth per second in the last d, but not before since.
func (f Flow) rate(now, since time.Time, d time.Duration) float64 {
	d = max(time.Second, min(d, now.Sub(since)))
	return f.between(now.Add(-d), now) / d.Seconds()
}

// between returns the growth between two times.
func (f Flow) between(from, to time.Time) (n float64) {
	for _, s := range f.steps {
		n += s.between(from, to)
	}
	return n
}

// passed returns when the record at an offset was written, if that was within the recorded history.
func (f Flow) passed(offset int64) (time.Time, bool) {
	for _, s := range f.steps {
		if s.first <= offset && offset < s.end {
			return s.from.Add(time.Duration(float64(s.to.Sub(s.from)) * float64(offset-s.first+1) / float64(s.end-s.first))), true
		}
	}
	return time.Time{}, false
}

// Spread adds the growth in each second from start on to counts.
func (f Flow) Spread(start time.Time, counts []float64) {
	for _, s := range f.steps {
		for i := max(0, int(s.from.Sub(start)/time.Second)); i < len(counts) && i <= int(s.to.Sub(start)/time.Second); i++ {
			from := start.Add(time.Duration(i) * time.Second)
			counts[i] += s.between(from, from.Add(time.Second))
		}
	}
}
