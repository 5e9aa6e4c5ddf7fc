package streams

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/txn/stream"
)

// process sends each value with a trace of the one before, so its results show the order of a key's records.
func (s step) process(f flow) flow {
	rows := perKey(f.rows, func(rows []row) (results []row) {
		var before value
		for _, r := range rows {
			results = append(results, r.with(after(before, *r.value)))
			before = *r.value
		}
		return results
	})

	follow := func(r record, s *stream.State[value], emit func(value)) error {
		if !r.Null {
			emit(after(s.Value, r.Value))
			s.Value = r.Value
		}
		return nil
	}
	return f.then("Process", rows, func(_ *stream.App, n node) *values {
		return stream.Process(n.values, s.name("process"), follow)
	})
}

func after(before, v value) value {
	v.Sum += before.Sum / 2
	return v
}

// timeout sends the last value of a key that has had no record for a while.
func (s step) timeout(f flow) flow {
	quiet := s.drawLength()
	f.holds += quiet
	rows := perKey(f.rows, func(rows []row) (results []row) {
		for i, r := range rows {
			if i == len(rows)-1 || rows[i+1].time-r.time >= quiet {
				results = append(results, r.later(quiet))
			}
		}
		return results
	})

	watch := func(r record, s *stream.State[value], emit func(value)) error {
		switch {
		case s.Woke:
			emit(s.Value)
			s.Value = value{}
		case !r.Null:
			s.Value = r.Value
			s.Wake = r.Time.Add(quiet)
		}
		return nil
	}
	return f.then(fmt.Sprintf("Process(a timeout of %v)", quiet), rows, func(_ *stream.App, n node) *values {
		return stream.Process(n.values, s.name("timeout"), watch)
	})
}

func (s step) delay(f flow) flow {
	by := s.drawLength()
	f.holds += by
	var rows []row
	for _, r := range f.rows {
		rows = append(rows, r.later(by))
	}
	return f.thenSame(fmt.Sprintf("Delay(%v)", by), rows, func(_ *stream.App, n node) *values {
		return n.values.Delay(s.name("delay"), func(r record) time.Time { return r.Time.Add(by) })
	})
}
