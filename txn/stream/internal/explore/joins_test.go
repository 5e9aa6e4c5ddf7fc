//go:build explore

package explore

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/txn/stream"
)

// foreignKey names a key that "t" may have, one that it never has, or none.
func foreignKey(v value) (key, bool) { return key{v.N % (keys + 1)}, v.N%7 != 0 }

func withRow(v value, row *value) (value, bool) { return pair(&v, row) }

// leftOrInner is a left join for even numbers, and an inner join for odd ones.
func leftOrInner(v value, row *value) (value, bool) {
	result, _ := pair(&v, row)
	return result, row != nil || v.N%2 == 0
}

func tableOf(in []fact) rows {
	table := rows{}
	for _, f := range in {
		table.set(f)
	}
	return table
}

// named returns the row that the foreign key of a value names, or nil.
func (r rows) named(v value) *value {
	if k, ok := foreignKey(v); ok {
		return r[k.ID]
	}
	return nil
}

func buildForeign(b *builder, s flow, name string) flow {
	b.onlyLast = b.disordered()
	b.derive(name, func(l *life) rows {
		others := l.rows(name + "-t")
		return l.rows(name + "-a").mapped(func(_ int64, v value) (value, bool) { return leftOrInner(v, others.named(v)) })
	})
	return stream.JoinForeign(s.Table(name+"-a"), b.from("t").Table(name+"-t"), name, foreignKey, leftOrInner).Changes()
}

// disordered reports whether the times of "a" go back.
func (s *scenario) disordered() bool { return slices.Contains(s.names(), "records out of order") }

// foreignLoop has a result for each change. If times go back, it keeps the order of each input and has only the table.
func foreignLoop(in, other []fact) (out []fact) {
	left, right, joined := rows{}, rows{}, rows{}
	send := func(id int64) {
		f := fact{key: id, null: true}
		if v := left[id]; v != nil {
			result, ok := leftOrInner(*v, right.named(*v))
			f.n, f.null = result.N, !ok
		}
		if joined.set(f) {
			out = append(out, f)
		}
	}
	all := slices.Concat(other, in)
	if slices.IsSortedFunc(in, byTime) {
		all = merged(other, in)
	}
	for _, f := range all {
		if f.topic != "t" {
			left.set(f)
			send(f.key)
			continue
		}
		changed := right.set(f)
		for id, v := range left {
			if k, ok := foreignKey(*v); ok && changed && k.ID == f.key {
				send(id)
			}
		}
	}
	return out
}

// buildVersioned keeps versions for a part of the run, so that some are forgotten.
func buildVersioned(b *builder, s flow, name string) flow {
	return stream.Join(s, b.from("t").Versioned(name, 10*time.Second), withRow)
}

func buildLoadFirst(b *builder, s flow, name string) flow {
	return stream.Join(s, b.from("t").Table(name).LoadFirst(), withRow)
}

func loadFirstLoop(in, other []fact) (out []fact) {
	table := tableOf(other)
	for _, f := range withoutNulls(in) {
		v, _ := withRow(value{N: f.n}, table[f.key])
		out = append(out, f.with(v.N))
	}
	return out
}

func buildGlobal(b *builder, s flow, _ string) flow {
	table := stream.Global[key, value](b.app, "t")
	return stream.Map(s, func(r record, emit func(value)) error {
		var row *value
		k, hasKey := foreignKey(r.Value)
		if v, found := table.Get(k); found && hasKey {
			row = &v
		}
		if v, _ := withRow(r.Value, row); !r.Null {
			emit(v)
		}
		return nil
	})
}

func globalLoop(in, other []fact) (out []fact) {
	table := tableOf(other)
	for _, f := range withoutNulls(in) {
		v, _ := withRow(value{N: f.n}, table.named(value{N: f.n}))
		out = append(out, f.with(v.N))
	}
	return out
}
