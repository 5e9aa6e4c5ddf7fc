package streams

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// pairing is the function of a join. A missing side is nil.
type pairing func(left, right *value) (value, bool)

func leftJoin(left, right *value) (value, bool) {
	if left == nil {
		return value{}, false
	}
	v := *left
	if right != nil {
		v.N += right.N
		v.Sum += right.Sum
	}
	return v, true
}

func innerJoin(left, right *value) (value, bool) {
	if right == nil {
		return value{}, false
	}
	return leftJoin(left, right)
}

// drawPairing returns the function of a join, and the text of its operator.
func (s step) drawPairing(operator string) (pairing, string) {
	if !s.keepAll && draw.Chance(s.choice("inner"), 0.35) {
		return innerJoin, "inner " + operator
	}
	return leftJoin, operator
}

// drawOtherSide returns f, and an input that is co-partitioned with it.
func (s step) drawOtherSide(f flow) (flow, flow) {
	return s.coPartition(f, from(s.traffic.drawInput(s.number, f.by)))
}

// join looks each value up in a table.
func (s step) join(f flow) flow {
	f, other := s.drawOtherSide(f)
	other = s.drawLookupTable(other)
	pair, text := s.drawPairing("Join")

	var rows []row
	current := map[string]*value{}
	lookUp := func(r row) {
		if v, ok := pair(r.value, current[r.key]); ok {
			rows = append(rows, r.with(v))
		}
	}
	interleave(f.rows, other.rows, lookUp, func(r row) { current[r.key] = r.value })

	return f.meeting(other).then(operatorWith(text, other), rows, func(app *stream.App, n node) *values {
		return stream.Join(n.values, other.build(app).table, func(v value, right *value) (value, bool) {
			return pair(&v, right)
		})
	})
}

func (s step) drawLookupTable(f flow) flow {
	name := s.name("other")
	switch draw.Pick(s.choice("table"), "Table", "Table", "Table", "Table", "Versioned", "LoadFirst") {
	case "Versioned":
		return f.thenTable(name, "Versioned", f.rows, func(_ *stream.App, n node) *table {
			return n.values.Versioned(name, time.Hour)
		})
	case "LoadFirst":
		rows := slices.Clone(f.rows)
		for i, r := range rows {
			if r.when < 0 { // its backlog comes before that of the stream
				rows[i].when -= time.Hour
			}
		}
		return f.thenTable(name, "Table(LoadFirst)", rows, func(_ *stream.App, n node) *table {
			return n.values.Table(name).LoadFirst()
		})
	}
	return keep(f, name)
}

func (s step) joinTables(f flow) flow {
	f, other := s.drawOtherSide(s.asTable(f))
	other = keep(other, s.name("other"))
	name := s.name("joined")
	pair, text := s.drawPairing("JoinTables")
	model := func(left, right []row) []row { return joined(left, right, pair, func(r row) string { return r.key }) }

	f = f.meeting(other).checking(rowsNotFromBoth(name, f.tapName(), other.tapName(), model))
	rows := model(f.rows, other.rows)
	return f.thenTable(name, operatorWith(text, other), rows, func(app *stream.App, n node) *table {
		return stream.JoinTables(n.table, other.build(app).table, name, pair)
	})
}

// joinForeign joins each row with that of its customer.
func (s step) joinForeign(f flow) flow {
	f = s.asTable(f)
	other := from(s.traffic.drawInput(s.number, byCustomer))
	if other.by != byCustomer {
		other = keyBy(other, s.name("other-key"), byCustomer)
	}
	other = keep(other, s.name("other"))
	name := s.name("joined")
	pair, text := s.drawPairing("JoinForeign")
	model := func(left, right []row) []row {
		return joined(left, right, pair, func(r row) string { return byCustomer.of(*r.value) })
	}

	f = f.meeting(other).checking(rowsNotFromBoth(name, f.tapName(), other.tapName(), model))
	rows := model(f.rows, other.rows)
	return f.thenTable(name, operatorWith(text, other), rows, func(app *stream.App, n node) *table {
		foreignKey := func(v value) (string, bool) { return byCustomer.of(v), true }
		return stream.JoinForeign(n.table, other.build(app).table, name, foreignKey,
			func(v value, right *value) (value, bool) { return pair(&v, right) })
	})
}

// joined is the model of both joins of tables. rightKey returns the key of a left row's partner. It gets no null.
func joined(left, right []row, pair pairing, rightKey func(row) string) []row {
	var log changeLog
	lefts := map[string]map[string]*value{} // by the key of their partner, and then by their own
	partners := map[string]string{}
	rights := map[string]*value{}

	onLeft := func(r row) {
		delete(lefts[partners[r.key]], r.key)
		if r.value == nil {
			log.set(r, value{}, false)
			return
		}
		partner := rightKey(r)
		partners[r.key] = partner
		if lefts[partner] == nil {
			lefts[partner] = map[string]*value{}
		}
		lefts[partner][r.key] = r.value
		v, ok := pair(r.value, rights[partner])
		log.set(r, v, ok)
	}
	onRight := func(r row) {
		rights[r.key] = r.value
		for _, key := range slices.Sorted(maps.Keys(lefts[r.key])) {
			v, ok := pair(lefts[r.key][key], r.value)
			log.set(row{key: key, when: r.when, time: r.time}, v, ok)
		}
	}
	interleave(right, left, onRight, onLeft) // no side is looked up, so the input that was declared first wins a tie
	return log.rows
}

func (s step) joinWithin(f flow) flow {
	f, other := s.drawOtherSide(f)
	w, about := s.drawWindows()
	pair, text := s.drawPairing("JoinWithin")
	f.holds += w.Size + w.Grace + w.Idle

	var rows []row
	rights := withoutNulls(other.rows)
	for _, left := range withoutNulls(f.rows) {
		alone := true
		for _, right := range rights {
			if (left.time-right.time).Abs() <= w.Size && left.key == right.key {
				v, _ := pair(left.value, right.value)
				when, timestamp := max(left.when, right.when), max(left.time, right.time)
				rows = append(rows, row{key: left.key, value: &v, when: when, time: timestamp})
				alone = false
			}
		}
		if v, ok := pair(left.value, nil); ok && alone {
			rows = append(rows, left.with(v))
		}
	}

	text = fmt.Sprintf("%s(%s; %s)", text, other.text, about)
	return f.meeting(other).then(text, inTrueOrder(rows), func(app *stream.App, n node) *values {
		return stream.JoinWithin(n.values, other.build(app).values, s.name("within"), w, pair)
	})
}
