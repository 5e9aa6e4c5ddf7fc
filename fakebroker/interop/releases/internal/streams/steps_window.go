package streams

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/txn/stream"
)

type windowed = stream.Windowed[value]

// drawWindows returns windows and their description. The plain ones wait for most late records, and close without one.
func (s step) drawWindows() (stream.Windows, string) {
	w := stream.Windows{
		Size:  s.drawLength(),
		Grace: draw.MaybeSpan(s.choice("grace"), 0.6, 2*time.Second, 100*time.Millisecond, 10*time.Second),
		Idle:  draw.MaybeSpan(s.choice("idle"), 0.4, 3*time.Second, time.Second, 10*time.Second),
	}
	if draw.Chance(s.choice("no-idle"), 0.08) {
		w.Idle = 0
	}
	return w, fmt.Sprintf("%v, Grace %v, Idle %v", w.Size, w.Grace, w.Idle)
}

// thenWindows adds an operator with windows, and a Map that drops their bounds.
func (f flow) thenWindows(text string, w stream.Windows, rows []row,
	operator func(*values) *stream.Stream[string, windowed]) flow {
	f.holds += w.Size + w.Grace + w.Idle
	return f.then(text, rows, func(_ *stream.App, n node) *values {
		return stream.Map(operator(n.values), func(r stream.Record[string, windowed], emit func(value)) error {
			if !r.Null {
				emit(r.Value.Value)
			}
			return nil
		})
	})
}

// sumBetween returns the result of a window that includes both times, or nothing if it has no rows.
func sumBetween(rows []row, first, last time.Duration) []row {
	var sum value
	var newest *row
	for i, r := range rows {
		if first <= r.time && r.time <= last {
			sum = add(sum, *r.value)
			newest = &rows[i]
		}
	}
	if newest == nil {
		return nil
	}
	return []row{newest.with(sum)}
}

func (s step) window(f flow) flow {
	w, about := s.drawWindows()
	hops := draw.MaybeCount(s.choice("hops"), 0.3, 1, 2, 3)
	w.Step = (w.Size / time.Duration(hops)).Round(time.Millisecond)
	w.Size = w.Step * time.Duration(hops)
	w.Updates = draw.Chance(s.choice("updates"), 0.3)

	rows := perKey(f.rows, func(rows []row) (results []row) {
		done := map[time.Duration]bool{}
		for i, r := range rows {
			sinceStart := time.Duration(epoch.Add(r.time).UnixNano()) % w.Step
			for start := r.time - sinceStart; start+w.Size > r.time; start -= w.Step {
				if w.Updates {
					results = append(results, sumBetween(rows[:i+1], start, start+w.Size-1)...)
				} else if !done[start] {
					results = append(results, sumBetween(rows, start, start+w.Size-1)...)
				}
				done[start] = true
			}
		}
		return results
	})

	text := fmt.Sprintf("Window(%s, Step %v, Updates %t)", about, w.Step, w.Updates)
	return f.thenWindows(text, w, rows, func(v *values) *stream.Stream[string, windowed] {
		return stream.Window(v, s.name("window"), w, add)
	})
}

func (s step) sliding(f flow) flow {
	w, about := s.drawWindows()
	updates := int64(0)
	rows := perKey(f.rows, func(rows []row) (results []row) {
		done := map[time.Duration]bool{}
		for _, r := range rows {
			for _, start := range []time.Duration{r.time - w.Size, r.time + time.Millisecond} {
				if !done[start] {
					results = append(results, sumBetween(rows, start, start+w.Size)...)
				}
				done[start] = true
			}
			updates += countBetween(rows, r.time-w.Size, r.time)
		}
		return results
	})
	if updates > 2*maxRows { // a record updates each window that it is in
		return f
	}

	return f.thenWindows("Sliding("+about+")", w, rows, func(v *values) *stream.Stream[string, windowed] {
		return stream.Sliding(v, s.name("sliding"), w, add)
	})
}

func countBetween(rows []row, first, last time.Duration) (n int64) {
	for _, r := range rows {
		if first <= r.time && r.time <= last {
			n++
		}
	}
	return n
}

func (s step) sessions(f flow) flow {
	w, about := s.drawWindows()
	rows := perKey(f.rows, func(rows []row) (results []row) {
		slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(a.time, b.time) })
		first := 0
		for i, r := range rows {
			if i == len(rows)-1 || rows[i+1].time-r.time > w.Size {
				results = append(results, sumBetween(rows[first:i+1], rows[first].time, r.time)...)
				first = i + 1
			}
		}
		return results
	})
	return f.thenWindows("Sessions("+about+")", w, rows, func(v *values) *stream.Stream[string, windowed] {
		return stream.Sessions(v, s.name("sessions"), w, add, add)
	})
}
