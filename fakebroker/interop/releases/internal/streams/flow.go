package streams

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/txn/stream"
)

// node is a stream of one App, or a table with its changes.
type node struct {
	values *values
	table  *table // nil for a stream
}

// flow is a graph up to some place, with the rows that the model has there. A step returns a changed copy, so a step
// that gives too many rows can be dropped.
type flow struct {
	build func(*stream.App) node // each instance calls it once
	text  string
	rows  []row

	isTable    bool
	by         field
	partitions int      // zero after a repartition
	copies     []string // the taps of the tables whose changes reach this place with their values unchanged
	route      []field  // the new keys that those changes have got on their way

	inputs  []*input
	derived []misfits
	holds   time.Duration  // how long timers and windows may hold a result back
	works   time.Duration  // how long the functions take for all rows
	ends    *time.Duration // with Expire: the time of that table's last record; see compared
}

// compared returns the rows that count. After the last record of a table with Expire, the clock deletes its rows, so later
// results depend on how long the scenario runs.
func (f flow) compared(rows []row) []row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return f.ends != nil && r.time > *f.ends })
}

func from(in *input) flow {
	f := flow{text: in.topic, by: in.by, partitions: in.partitions, inputs: []*input{in}}
	f.build = func(app *stream.App) node { return node{values: stream.From[string, value](app, in.topic)} }
	for _, e := range in.events {
		f.rows = append(f.rows, e.row)
	}
	f.rows = inTrueOrder(f.rows)
	return f
}

// then adds an operator that gives a stream of new values.
func (f flow) then(text string, rows []row, operator func(*stream.App, node) *values) flow {
	before := f.build
	f.build = func(app *stream.App) node { return node{values: operator(app, before(app))} }
	f.text += " > " + text
	f.rows = rows
	f.isTable = false
	f.copies = nil
	return f
}

// thenSame adds an operator that passes all values on as they are.
func (f flow) thenSame(text string, rows []row, operator func(*stream.App, node) *values) flow {
	next := f.then(text, rows, operator)
	next.copies = f.copies
	return next
}

// thenTable adds an operator that gives a table, and taps that table under the name.
func (f flow) thenTable(name, text string, rows []row, operator func(*stream.App, node) *table) flow {
	before := f.build
	f.build = func(app *stream.App) node {
		t := operator(app, before(app))
		tap(t.Changes(), name)
		return node{t.Changes(), t}
	}
	f.text += " > " + text
	f.rows = rows
	f.isTable = true
	f.copies = []string{name}
	f.route = nil
	return f
}

// tapName returns the name under which a table is tapped.
func (f flow) tapName() string { return f.copies[0] }

// meeting adds the other side of a join or a merge. The next operator must build that side.
func (f flow) meeting(other flow) flow {
	f.inputs = slices.Concat(f.inputs, other.inputs)
	f.derived = slices.Concat(f.derived, other.derived)
	return f
}

// operatorWith returns the text of an operator that has another side.
func operatorWith(operator string, other flow) string {
	return fmt.Sprintf("%s(%s)", operator, other.text)
}

// tap also writes a stream to tapsTopic, with its name before each key.
func tap(s *values, name string) {
	stream.Transform(s, name+"-tap", func(r record, emit func(record)) error {
		emit(record{Key: name + "/" + r.Key, Value: r.Value, Null: r.Null})
		return nil
	}).To(tapsTopic)
}
