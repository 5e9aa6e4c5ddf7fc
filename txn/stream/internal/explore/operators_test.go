//go:build explore

package explore

import (
	"cmp"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/txn/stream"
)

// All streams have these keys and values, so that any operator can follow any other.
type (
	key struct {
		ID int64 `json:"id"`
	}
	value struct {
		N   int64  // what the operators compute
		At  int64  `json:",omitempty"` // the event time of an input
		Pad string `json:",omitempty"`
	}
	flow   = *stream.Stream[key, value]
	record = stream.Record[key, value]
)

// fact is a record of the plain loop.
type fact struct {
	topic  string
	key, n int64
	time   int64
	stamp  int64 // the timestamp of its input, if that is not its time
	null   bool
}

// operator is a step of an application, with the plain loop that says what it sends. That loop gets and returns facts
// in the order of their times.
type operator struct {
	name     string
	shuffles bool // later operators get their records through a repartition topic
	keyed    bool // it needs all records of a key in one task
	last     bool // its results are not in the order of their times, so the plain loop of no operator can follow
	reads    string
	build    func(b *builder, s flow, name string) flow
	loop     func(in, other []fact) []fact // other is the topic that it reads
}

const (
	keys, groups = 12, 5
	size         = 2000 // of windows, in milliseconds
	remindAfter  = 3005 // no record has the time of a timer
)

func mix(a, b int64) int64          { return (a*31 + b + 1) % 1_000_003 }
func groupOf(v value) key           { return key{v.N % groups} }
func mixed(sum, v value) value      { return value{N: mix(sum.N, v.N)} }
func plus(sum, v value) value       { return value{N: sum.N + v.N} }
func minus(sum, v value) value      { return value{N: sum.N - v.N} }
func kept(v value) bool             { return v.N%4 != 0 }
func millis(n int64) time.Duration  { return time.Duration(n) * time.Millisecond }
func same(in, _ []fact) []fact      { return in }
func withoutNulls(in []fact) []fact { return where(in, func(f fact) bool { return !f.null }) }
func (f fact) with(n int64) fact    { return fact{key: f.key, n: n, time: f.time, stamp: f.stamp} }
func inWindow(start, n int64) int64 { return mix(start%1_000_000, n) }
func byTime(a, b fact) int          { return int(cmp.Or(a.time-b.time, a.stamp-b.stamp)) }
func merged(a, b []fact) (in []fact) {
	return slices.SortedStableFunc(slices.Values(slices.Concat(a, b)), byTime)
}

// rowsFirst merges the inputs of a Join. A record sees all rows of its own time.
func rowsFirst(table, in []fact) []fact {
	return slices.SortedStableFunc(slices.Values(slices.Concat(merged(table, nil), merged(in, nil))),
		func(a, b fact) int { return cmp.Compare(a.time, b.time) })
}

func where(in []fact, keep func(fact) bool) []fact {
	return slices.DeleteFunc(slices.Clone(in), func(f fact) bool { return !keep(f) })
}

// numberOf is -1 for a missing side of a join.
func numberOf(v *value) int64 {
	if v == nil {
		return -1
	}
	return v.N
}

func pair(a, b *value) (value, bool) { return value{N: mix(numberOf(a)+1, numberOf(b))}, true }

func values[V any](s *stream.Stream[key, V], n func(V) int64) flow {
	return stream.Map(s, func(r stream.Record[key, V], emit func(value)) error {
		emit(value{N: n(r.Value)})
		return nil
	})
}

func windows(s *stream.Stream[key, stream.Windowed[value]]) flow {
	return values(s, func(w stream.Windowed[value]) int64 { return inWindow(w.Start.UnixMilli(), w.Value.N) })
}

var operators = []operator{
	{name: "Filter",
		build: func(_ *builder, s flow, _ string) flow { return s.Filter(kept) },
		loop: func(in, _ []fact) []fact {
			return where(in, func(f fact) bool { return f.null || kept(value{N: f.n}) })
		}},
	{name: "Merge", reads: "b", loop: merged,
		build: func(b *builder, s flow, _ string) flow { return s.Merge(b.from("b")) }},
	{name: "Repartition", shuffles: true, loop: same,
		build: func(_ *builder, s flow, name string) flow { return s.Repartition(name) }},
	{name: "KeyBy", shuffles: true,
		build: func(_ *builder, s flow, name string) flow { return stream.KeyBy(s, name, groupOf) },
		loop: func(in, _ []fact) (out []fact) {
			for _, f := range withoutNulls(in) {
				f.key = f.n % groups
				out = append(out, f)
			}
			return out
		}},
	{name: "Count", keyed: true,
		build: func(_ *builder, s flow, name string) flow {
			return values(s.Count(name).Changes(), func(n int64) int64 { return n })
		},
		loop: folding(func(sum, _ int64) int64 { return sum + 1 })},
	{name: "Fold", keyed: true, loop: folding(mix),
		build: func(_ *builder, s flow, name string) flow { return stream.Fold(s, name, mixed).Changes() }},
	{name: "Table", keyed: true, loop: tableLoop,
		build: func(_ *builder, s flow, name string) flow { return s.Table(name).Changes() }},
	{name: "Join", keyed: true, reads: "t", loop: joinLoop,
		build: func(b *builder, s flow, name string) flow {
			return stream.Join(s, b.from("t").Table(name), func(v value, row *value) (value, bool) {
				return pair(&v, row)
			})
		}},
	{name: "JoinTables", keyed: true, last: true, reads: "t", loop: joinTablesLoop,
		build: func(b *builder, s flow, name string) flow {
			b.derive(name, func(l *life) rows { return outerJoin(l.rows(name+"-a"), l.rows(name+"-t")) })
			return stream.JoinTables(s.Table(name+"-a"), b.from("t").Table(name+"-t"), name, pair).Changes()
		}},
	{name: "JoinForeign", keyed: true, last: true, reads: "t", loop: foreignLoop, build: buildForeign},
	{name: "Versioned", keyed: true, reads: "t", loop: joinLoop, build: buildVersioned},
	{name: "LoadFirst", keyed: true, reads: "t", loop: loadFirstLoop, build: buildLoadFirst},
	{name: "Global", reads: "t", loop: globalLoop, build: buildGlobal},
	{name: "JoinWithin", keyed: true, last: true, reads: "b", loop: joinWithinLoop,
		build: func(b *builder, s flow, name string) flow {
			return stream.JoinWithin(s, b.from("b"), name, b.windows(), pair)
		}},
	{name: "Regroup", keyed: true, last: true, loop: regroupLoop,
		build: func(b *builder, s flow, name string) flow {
			table := s.Table(name + "-rows")
			if b.withoutLast {
				return nil
			}
			b.fits = append(b.fits, func(l *life) []string {
				return differences(name, l.rows(name+"-rows").sumsOfGroups(), l.rows(name).withoutZeros())
			})
			return stream.Regroup(table, name, groupOf, plus, minus).Changes()
		}},
	{name: "Window", keyed: true, last: true, loop: windowLoop,
		build: func(b *builder, s flow, name string) flow {
			if b.withoutLast {
				return nil
			}
			return windows(stream.Window(s, name, b.windows(), mixed))
		}},
	{name: "Sessions", keyed: true, last: true, loop: sessionsLoop,
		build: func(b *builder, s flow, name string) flow {
			return windows(stream.Sessions(s, name, b.windows(), plus, plus))
		}},
	{name: "Process", keyed: true, last: true, loop: remindLoop,
		build: func(_ *builder, s flow, name string) flow { return stream.Process(s, name, remind) }},
	{name: "Delay", last: true, loop: same,
		build: func(b *builder, s flow, name string) flow {
			if b.withoutLast {
				return nil
			}
			return s.Delay(name, func(record) time.Time { return b.end })
		}},
}

func folding(add func(sum, n int64) int64) func(in, _ []fact) []fact {
	return func(in, _ []fact) (out []fact) {
		sums := map[int64]int64{}
		for _, f := range withoutNulls(in) {
			sums[f.key] = add(sums[f.key], f.n)
			out = append(out, f.with(sums[f.key]))
		}
		return out
	}
}

// rows is a table of the plain loop.
type rows map[int64]*value

// set reports whether a fact is a change. A null for a missing row is none.
func (r rows) set(f fact) (changed bool) {
	changed = !f.null || r[f.key] != nil
	r[f.key] = &value{N: f.n}
	if f.null {
		delete(r, f.key)
	}
	return changed
}

func tableLoop(in, _ []fact) []fact { return where(in, rows{}.set) }

func joinLoop(in, other []fact) (out []fact) {
	table := rows{}
	for _, f := range rowsFirst(other, withoutNulls(in)) {
		if f.topic == "t" {
			table.set(f)
			continue
		}
		v, _ := pair(&value{N: f.n}, table[f.key])
		out = append(out, f.with(v.N))
	}
	return out
}

func joinTablesLoop(in, other []fact) (out []fact) {
	left, right := rows{}, rows{}
	for _, f := range merged(other, in) {
		side := left
		if f.topic == "t" {
			side = right
		}
		if side.set(f) {
			v, _ := pair(left[f.key], right[f.key])
			out = append(out, fact{key: f.key, n: v.N, null: left[f.key] == nil && right[f.key] == nil})
		}
	}
	return out
}

func joinWithinLoop(in, other []fact) (out []fact) {
	send := func(f fact, a, b *value) {
		v, _ := pair(a, b)
		out = append(out, f.with(v.N))
	}
	partners := func(f fact, list []fact) []fact {
		return where(list, func(g fact) bool { return g.key == f.key && max(f.time-g.time, g.time-f.time) <= size })
	}
	in, other = withoutNulls(in), withoutNulls(other)
	for _, f := range in {
		for _, g := range partners(f, other) {
			send(f, &value{N: f.n}, &value{N: g.n})
		}
		if len(partners(f, other)) == 0 {
			send(f, &value{N: f.n}, nil)
		}
	}
	for _, g := range other {
		if len(partners(g, in)) == 0 {
			send(g, nil, &value{N: g.n})
		}
	}
	return out
}

func regroupLoop(in, _ []fact) (out []fact) {
	table, sums := rows{}, map[int64]int64{}
	send := func(group int64) { out = append(out, fact{key: group, n: sums[group]}) }
	for _, f := range in {
		if old := table[f.key]; old != nil {
			sums[old.N%groups] -= old.N
			if f.null || f.n%groups != old.N%groups {
				send(old.N % groups)
			}
		}
		table.set(f)
		if !f.null {
			sums[f.n%groups] += f.n
			send(f.n % groups)
		}
	}
	return out
}

func windowLoop(in, _ []fact) (out []fact) {
	sums := map[[2]int64]int64{}
	for _, f := range withoutNulls(in) {
		w := [2]int64{f.key, f.time / size * size}
		sums[w] = mix(sums[w], f.n)
	}
	for w, sum := range sums {
		out = append(out, fact{key: w[0], n: inWindow(w[1], sum), time: w[1]})
	}
	return out
}

func sessionsLoop(in, _ []fact) (out []fact) {
	newest, ends := map[int64]int{}, map[int64]int64{}
	for _, f := range withoutNulls(in) {
		if end, ok := ends[f.key]; !ok || f.time-end > size {
			newest[f.key], out = len(out), append(out, f.with(0))
		}
		out[newest[f.key]].n += f.n
		ends[f.key] = f.time
	}
	for i, f := range out {
		out[i].n = inWindow(f.time, f.n)
	}
	return out
}

// remind is the manual's reminder. An even number is an order, and an odd one pays it.
func remind(r record, s *stream.State[value], emit func(value)) error {
	switch {
	case s.Woke:
		emit(s.Value)
		s.Value = value{}
	case r.Null:
	case r.Value.N%2 == 1:
		*s = stream.State[value]{}
	default:
		s.Value, s.Wake = value{N: r.Value.N}, r.Time.Add(millis(remindAfter))
	}
	return nil
}

func remindLoop(in, _ []fact) (out []fact) {
	in = withoutNulls(in)
	for i, f := range in {
		replaces := func(g fact) bool { return g.key == f.key && g.time < f.time+remindAfter }
		if f.n%2 == 0 && !slices.ContainsFunc(in[i+1:], replaces) {
			out = append(out, f)
		}
	}
	return out
}
