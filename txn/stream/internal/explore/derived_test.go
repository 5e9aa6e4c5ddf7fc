//go:build explore

package explore

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/txn/stream"
)

// expireAfter is in milliseconds. No record has the time of an expiry.
const expireAfter = 2505

// The operators for whole records, tables from tables, expiry and sliding windows.
func init() {
	operators = append(operators,
		operator{name: "Transform", shuffles: true, loop: transformLoop,
			build: func(_ *builder, s flow, name string) flow { return stream.Transform(s, name, transform) }},
		operator{name: "ToEach", last: true, loop: func(in, _ []fact) []fact { return where(in, goesOut) },
			build: func(_ *builder, s flow, _ string) flow {
				s.ToEach(func(r record) string {
					if goesOut(fact{key: r.Key.ID}) {
						return "out"
					}
					return "aside"
				}, "out", "aside")
				return nil
			}},
		operator{name: "MapTable", keyed: true, loop: mapTableLoop,
			build: func(b *builder, s flow, name string) flow {
				f := func(id int64, v value) (value, bool) { return value{N: mix(id, v.N)}, kept(v) }
				b.derive(name, func(l *life) rows { return l.rows(name + "-rows").mapped(f) })
				return stream.MapTable(s.Table(name+"-rows"), name, func(k key, v value) (value, bool) {
					return f(k.ID, v)
				}).Changes()
			}},
		operator{name: "Expire", keyed: true, loop: expireLoop,
			build: func(_ *builder, s flow, name string) flow {
				changes := stream.Fold(s, name, mixed).Expire(millis(expireAfter)).Changes()
				// Which rows are left at the end depends on the partitions.
				return stream.Map(changes, func(r record, emit func(value)) error {
					if !r.Null {
						emit(r.Value)
					}
					return nil
				})
			}},
		operator{name: "JoinExpiring", keyed: true, reads: "t", loop: joinExpiringLoop,
			build: func(b *builder, s flow, name string) flow {
				table := b.from("t").Table(name).Expire(millis(expireAfter))
				return stream.Join(s, table, func(v value, row *value) (value, bool) { return pair(&v, row) })
			}},
		operator{name: "Sliding", keyed: true, last: true, loop: slidingLoop,
			build: func(b *builder, s flow, name string) flow {
				if b.withoutLast {
					return nil
				}
				return windows(stream.Sliding(s, name, b.windows(), plus))
			}},
	)
}

func goesOut(f fact) bool { return f.key%3 != 0 }

// transform takes the key from the old one, so that it also works for a null. Some values become nulls.
func transform(r record, emit func(record)) error {
	r.Key, r.Null = key{r.Key.ID % groups}, r.Null || r.Value.N%7 == 0
	r.Time = time.Time{}
	emit(r)
	return nil
}

func transformLoop(in, _ []fact) (out []fact) {
	for _, f := range in {
		f.key, f.null = f.key%groups, f.null || f.n%7 == 0
		out = append(out, f)
	}
	return out
}

func mapTableLoop(in, _ []fact) (out []fact) {
	for _, f := range in {
		f.n, f.null = mix(f.key, f.n), f.null || !kept(value{N: f.n})
		out = append(out, f)
	}
	return tableLoop(out, nil)
}

func expireLoop(in, _ []fact) (out []fact) {
	last := map[int64]fact{}
	for _, f := range withoutNulls(in) {
		row := last[f.key]
		if row.time+expireAfter <= f.time {
			row.n = 0
		}
		last[f.key] = f.with(mix(row.n, f.n))
		out = append(out, last[f.key])
	}
	return out
}

func joinExpiringLoop(in, other []fact) (out []fact) {
	table, since := rows{}, map[int64]int64{}
	for _, f := range rowsFirst(other, withoutNulls(in)) {
		if f.topic == "t" {
			table.set(f)
			since[f.key] = max(since[f.key], f.time)
			if f.null {
				delete(since, f.key)
			}
			continue
		}
		if since[f.key]+expireAfter <= f.time {
			delete(table, f.key)
		}
		v, _ := pair(&value{N: f.n}, table[f.key])
		out = append(out, f.with(v.N))
	}
	return out
}

func slidingLoop(in, _ []fact) (out []fact) {
	in = withoutNulls(in)
	var seen [][2]int64
	for _, f := range in {
		for _, start := range []int64{f.time - size, f.time + 1} {
			inside := where(in, func(g fact) bool { return g.key == f.key && start <= g.time && g.time <= start+size })
			if len(inside) == 0 || slices.Contains(seen, [2]int64{f.key, start}) {
				continue
			}
			sum := int64(0)
			for _, g := range inside {
				sum += g.n
			}
			seen, out = append(seen, [2]int64{f.key, start}), append(out, f.with(inWindow(start, sum)))
		}
	}
	return out
}
