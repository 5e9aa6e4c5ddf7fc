//go:build explore

package explore

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/hooks"
)

// Each derived table must fit the final rows of its parents. That holds however late a record comes, and whatever the
// clocks show. So it needs no plain loop, and no warning excuses it.

// fit describes the rows of a derived table that do not fit.
type fit func(*life) []string

// The operators whose tables show in which order the changes of a row have passed a repartition, and a slow one.
func init() {
	operators = append(operators,
		operator{name: "Copy", keyed: true, shuffles: true, loop: copyLoop, build: buildCopy},
		operator{name: "Newest", keyed: true, shuffles: true, build: buildNewest,
			loop: func(in, _ []fact) []fact { return named("KeyBy").loop(in, nil) }},
		operator{name: "Members", keyed: true, last: true, loop: regroupLoop, build: buildMembers},
		operator{name: "Slow", loop: same, build: func(_ *builder, s flow, _ string) flow {
			return s.Filter(func(value) bool {
				time.Sleep(120 * time.Millisecond)
				return true
			})
		}},
	)
}

// deriving are the operators that have a fit.
var deriving = []string{"Copy", "Newest", "Members", "Regroup", "MapTable", "JoinTables", "JoinForeign"}

// drawFreeChain puts any operators behind each other, and ends with a derived table.
func (s *scenario) drawFreeChain() {
	s.free = true
	for {
		s.chain = nil
		if s.IntN(2) == 0 { // most faults of order need two inputs
			s.chain = append(s.chain, named([]string{"Merge", "JoinTables"}[s.IntN(2)]))
		}
		for range s.IntN(3) {
			if op := operators[s.IntN(len(operators))]; op.name != "ToEach" { // it has no results
				s.chain = append(s.chain, op)
			}
		}
		last := deriving[s.IntN(len(deriving))]
		if isStraight(s.chain) && s.IntN(2) == 0 {
			last = "Newest"
		}
		s.chain = append(s.chain, named(last))

		if _, err := hooks.Of(s.build(s.version).app).Plan(); err == nil { // some tables cannot load first
			return
		}
	}
}

// freeTroubles can come in any combination. Only a free chain has them, because no plain loop knows their results.
var freeTroubles = []trouble{
	{name: "related records of a slow producer", prepare: func(s *scenario) {
		delay := millis(10 + s.Int64N(1+[]int64{100, 1500}[s.IntN(2)]))
		for i, in := range s.inputs[1:] {
			if partner := s.inputs[i]; in.topic != "a" && partner.topic == "a" { // one action has written both
				in.key, in.time, in.at = partner.key, partner.time-2, partner.at.Add(delay)
			} else if in.topic != "a" {
				in.at = in.at.Add(delay)
			}
		}
		s.sortWrites()
	}},
	{name: "hosts whose clocks differ", prepare: func(s *scenario) {
		offsets := []int64{0, -s.Int64N(2000), []int64{0, 0, 500, 30_000, -3_600_000}[s.IntN(5)]}
		for _, in := range s.inputs {
			in.time += offsets[s.IntN(len(offsets))]
		}
	}},
	{name: "a long backlog", before: func(l *life) { l.pass(live + 2*time.Second) }},
	{name: "a short Grace", prepare: func(s *scenario) {
		s.hasGrace = true
		s.options = append(s.options, stream.Grace(300*time.Millisecond))
	}},
}

// drawFreeTroubles also takes those of the other troubles that fit any chain.
func (s *scenario) drawFreeTroubles() {
	for _, t := range freeTroubles {
		if s.IntN(2) == 0 {
			s.troubles = append(s.troubles, t)
		}
	}
	for _, t := range troubles {
		fitsAny := []string{"tombstones", "an outage", "a crash", "a rolling upgrade", "several workers",
			"little memory for sorting"}
		if slices.Contains(fitsAny, t.name) && s.IntN(5) == 0 {
			s.troubles = append(s.troubles, t)
		}
	}
}

// requireFits gives the changes time to pass all repartitions.
func (l *life) requireFits() {
	misfits := func() (list []string) {
		for _, f := range l.build(l.version).fits {
			list = append(list, f(l)...)
		}
		return list
	}
	list := misfits()
	for began := time.Now(); len(list) > 0 && time.Since(began) < catchUp; list = misfits() {
		l.pass(20 * time.Second)
	}
	require.Empty(l.t, list, "derived tables do not fit their parents")
}

// finalRows reads the rows of a store from its changelog.
func finalRows[V any](l *life, store string) map[int64]*V {
	table := map[int64]*V{}
	for _, r := range l.read("app-" + store + "-changelog") {
		var k key
		require.NoError(l.t, json.Unmarshal(r.Key, &k))
		delete(table, k.ID)
		if r.Value != nil {
			table[k.ID] = new(V)
			require.NoError(l.t, json.Unmarshal(r.Value, table[k.ID]))
		}
	}
	return table
}

func (l *life) rows(store string) rows { return finalRows[value](l, store) }

// derive adds the fit of a store whose rows follow from those of others.
func (b *builder) derive(store string, want func(*life) rows) {
	b.fits = append(b.fits, func(l *life) []string { return differences(store, want(l), l.rows(store)) })
}

func differences(store string, want, got rows) (list []string) {
	all := maps.Clone(want)
	maps.Copy(all, got)
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if numberOf(want[id]) != numberOf(got[id]) || (want[id] == nil) != (got[id] == nil) {
			list = append(list, fmt.Sprintf("%s[%d] is %v, want %v", store, id, got[id], want[id]))
		}
	}
	return list
}

// mapped returns the table that has a row for each one for which f returns true.
func (r rows) mapped(f func(id int64, v value) (value, bool)) rows {
	out := rows{}
	for id, v := range r {
		if result, ok := f(id, *v); ok {
			out[id] = &result
		}
	}
	return out
}

func outerJoin(left, right rows) rows {
	all := maps.Clone(left)
	maps.Copy(all, right)
	return all.mapped(func(id int64, _ value) (value, bool) { return pair(left[id], right[id]) })
}

func (r rows) sumsOfGroups() rows {
	sums := rows{}
	for _, v := range r {
		id := groupOf(*v).ID
		if sums[id] == nil {
			sums[id] = &value{}
		}
		sums[id].N += v.N
	}
	return sums.withoutZeros()
}

// withoutZeros leaves out the groups that have become empty.
func (r rows) withoutZeros() rows {
	return r.mapped(func(_ int64, v value) (value, bool) { return v, v.N != 0 })
}

// neighbour gives each key another one, and no two the same.
func neighbour(id int64) int64 { return id ^ 1 }

// buildCopy has the rows of a table under other keys.
func buildCopy(b *builder, s flow, name string) flow {
	b.derive(name, func(l *life) rows {
		want := rows{}
		for id, v := range l.rows(name + "-rows") {
			want[neighbour(id)] = v
		}
		return want
	})
	return stream.Transform(s.Table(name+"-rows").Changes(), name, func(r record, emit func(record)) error {
		r.Key.ID = neighbour(r.Key.ID)
		emit(r)
		return nil
	}).Table(name).Changes()
}

func copyLoop(in, _ []fact) (out []fact) {
	for _, f := range tableLoop(in, nil) {
		f.key = neighbour(f.key)
		out = append(out, f)
	}
	return out
}

// buildMembers lists the rows of each group. Unlike a sum, a list shows a removal that has come before its addition.
func buildMembers(b *builder, s flow, name string) flow {
	add := func(list []int64, v value) []int64 { return append(slices.Clone(list), v.N) }
	remove := func(list []int64, v value) []int64 {
		if i := slices.Index(list, v.N); i >= 0 {
			return slices.Delete(slices.Clone(list), i, i+1)
		}
		return list
	}
	total := func(list []int64) (sum int64) {
		for _, n := range list {
			sum += n
		}
		return sum
	}

	b.fits = append(b.fits, func(l *life) []string {
		got := rows{}
		for id, list := range finalRows[[]int64](l, name) {
			got[id] = &value{N: total(*list)}
		}
		return differences(name, l.rows(name+"-rows").sumsOfGroups(), got.withoutZeros())
	})
	return values(stream.Regroup(s.Table(name+"-rows"), name, groupOf, add, remove).Changes(), total)
}

// buildNewest keeps the last record of each group. If the records come straight from the inputs, its parents are their
// partitions: without Grace, no row may go back to an earlier record of the same partition.
func buildNewest(b *builder, s flow, name string) flow {
	changes := stream.KeyBy(s, name, groupOf).Table(name).Changes()
	if isStraight(b.chain[:b.built]) && b.free && !b.hasGrace {
		changes.To("aside")
		b.fits = append(b.fits, (*life).stepsBack)
	}
	return changes
}

// isStraight reports whether some operators pass each input on as it is, and at most once.
func isStraight(chain []operator) bool {
	others := slices.DeleteFunc(slices.Clone(chain), func(op operator) bool { return op.name == "Slow" })
	return len(others) == 0 || (len(others) == 1 && others[0].name == "Merge")
}

// stepsBack describes the changes in "aside" that replace a later record of their own partition.
func (l *life) stepsBack() (list []string) {
	type source struct {
		topic            string
		partition, group int64
	}
	newest := map[source]int64{}
	for _, r := range l.read("aside") {
		var v value
		require.NoError(l.t, json.Unmarshal(r.Value, &v))
		written := slices.IndexFunc(l.inputs, func(in *input) bool { return in.n == v.N })
		in := l.inputs[written]
		from := source{in.topic, int64(l.partitionOf(in, l.partitions)), groupOf(v).ID}
		if int64(written) < newest[from] {
			list = append(list, fmt.Sprintf("the row %d goes back to %d, an earlier record of %s", from.group, v.N, in.topic))
		}
		newest[from] = int64(written)
	}
	return list
}
