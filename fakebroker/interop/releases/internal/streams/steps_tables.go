package streams

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// keep makes a table of a stream.
func keep(f flow, name string) flow {
	f = f.checking(overtakenRows(name, f.copies, f.route, f.by))
	return f.thenTable(name, "Table", f.rows, func(_ *stream.App, n node) *table { return n.values.Table(name) })
}

func (s step) table(f flow) flow { return keep(f, s.name("table")) }

// asTable is for the steps that read a table.
func (s step) asTable(f flow) flow {
	if f.isTable {
		return f
	}
	return s.table(f)
}

// fold keeps the last value of each key, with a count.
func (s step) fold(f flow) flow {
	name := s.name("fold")
	last := func(a, v value) value {
		v.N += a.N
		return v
	}
	f = f.checking(overtakenRows(name, f.copies, f.route, f.by))
	expire := draw.MaybeSpan(s.choice("expire"), 0.15, 0, time.Second, time.Minute)
	if expire == 0 {
		return f.thenTable(name, "Fold", folded(f.rows, last), func(_ *stream.App, n node) *table {
			return stream.Fold(n.values, name, last)
		})
	}

	if len(f.rows) > 0 && f.ends == nil {
		f.ends = new(f.rows[len(f.rows)-1].time)
	}
	text := fmt.Sprintf("Fold(Expire %v)", expire)
	return f.thenTable(name, text, foldedUntil(f.rows, last, expire), func(_ *stream.App, n node) *table {
		return stream.Fold(n.values, name, last).Expire(expire)
	})
}

// foldedUntil is folded for rows that expire. It assumes that all partitions reach the time of the last row.
func foldedUntil(all []row, add func(a, v value) value, expire time.Duration) []row {
	return perKey(all, func(rows []row) (results []row) {
		var a value
		for i, r := range rows {
			a = add(a, *r.value)
			results = append(results, r.with(a))

			next := all[len(all)-1]
			if i+1 < len(rows) {
				next = rows[i+1]
			}
			if next.time-r.time > expire {
				a = value{}
				r.value = nil
				results = append(results, r.later(expire))
			}
		}
		return results
	})
}

func (s step) count(f flow) flow {
	name := s.name("count")
	rows := folded(f.rows, func(a, _ value) value { return value{N: a.N + 1} })
	for i, r := range rows {
		rows[i] = r.with(total(r.key, r.value.N, r.value.N))
	}
	return f.thenTable(name, "Count", rows, func(_ *stream.App, n node) *table {
		return stream.MapTable(n.values.Count(name), name+"-value", func(key string, n int64) (value, bool) {
			return total(key, n, n), true
		})
	})
}

// mapTable keeps the rows of some states.
func (s step) mapTable(f flow) flow {
	f = s.asTable(f)
	name := s.name("open")
	open := func(_ string, v value) (value, bool) { return v, v.State != 0 }
	model := func(parent []row) []row {
		var log changeLog
		for _, r := range parent {
			if r.value == nil {
				log.set(r, value{}, false)
				continue
			}
			v, ok := open(r.key, *r.value)
			log.set(r, v, ok)
		}
		return log.rows
	}

	f = f.checking(rowsNotFrom(name, f.tapName(), model))
	return f.thenTable(name, "MapTable", model(f.rows), func(_ *stream.App, n node) *table {
		return stream.MapTable(n.table, name, open)
	})
}

// regroup adds up the rows of each customer or state: as a sum, or as a list, for which the order of changes matters.
func (s step) regroup(f flow) flow {
	f = s.asTable(f)
	name := s.name("groups")
	by := field(draw.Pick(s.choice("group"), "customer", "customer", "state"))
	model := func(parent []row) []row { return regrouped(parent, by) }
	f = f.checking(rowsNotFrom(name, f.tapName(), model))
	f.by = by
	f.partitions = 0

	into := draw.Pick(s.choice("into"), "sum", "sum", "list", "list", "sum-in-any-order")
	text := fmt.Sprintf("Regroup(by %s into a %s)", by, into)
	return f.thenTable(name, text, model(f.rows), func(_ *stream.App, n node) *table {
		if into == "list" {
			return regroupIntoList(n.table, name, by)
		}
		plus := func(a, v value) value { return total(by.of(v), a.N+1, a.Sum+v.Sum) }
		minus := func(a, v value) value { return total(by.of(v), a.N-1, a.Sum-v.Sum) }
		sums := stream.Regroup(n.table, name, by.of, plus, minus)
		if into == "sum-in-any-order" {
			return sums.AnyOrder()
		}
		return sums
	})
}

func regroupIntoList(t *table, name string, by field) *table {
	insert := func(list []int64, v value) []int64 { return append(slices.Clone(list), v.Sum) }
	remove := func(list []int64, v value) []int64 {
		i := slices.Index(list, v.Sum)
		if i < 0 {
			return append([]int64{}, list...) // nil would delete the group
		}
		return slices.Delete(slices.Clone(list), i, i+1)
	}
	lists := stream.Regroup(t, name, by.of, insert, remove)
	return stream.MapTable(lists, name+"-value", func(key string, list []int64) (value, bool) {
		var sum int64
		for _, n := range list {
			sum += n
		}
		return total(key, int64(len(list)), sum), true
	})
}

// regrouped is the model of regroup.
func regrouped(parent []row, by field) (results []row) {
	sums := map[string]value{}
	change := func(r row, v value, sign int64) row {
		r.key = by.of(v)
		sums[r.key] = total(r.key, sums[r.key].N+sign, sums[r.key].Sum+sign*v.Sum)
		return r.with(sums[r.key])
	}

	current := map[string]*value{}
	for _, r := range parent {
		if old := current[r.key]; old != nil {
			left := change(r, *old, -1)
			if r.value == nil || by.of(*r.value) != left.key { // a change within a group gives one result
				results = append(results, left)
			}
		}
		if r.value != nil {
			results = append(results, change(r, *r.value, 1))
		}
		current[r.key] = r.value
	}
	return results
}
