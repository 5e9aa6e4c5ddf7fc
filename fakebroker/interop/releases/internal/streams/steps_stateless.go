package streams

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/txn/stream"
)

func keyBy(f flow, name string, by field) flow {
	rows := withNewKeys(f.rows, by)
	f.route = append(slices.Clone(f.route), by)
	f.by = by
	f.partitions = 0
	return f.thenSame(fmt.Sprintf("KeyBy(%s)", by), rows, func(_ *stream.App, n node) *values {
		return stream.KeyBy(n.values, name, by.of)
	})
}

func repartition(f flow, name string) flow {
	f.partitions = 0
	return f.thenSame("Repartition", f.rows, func(_ *stream.App, n node) *values { return n.values.Repartition(name) })
}

func (s step) repartition(f flow) flow { return repartition(f, s.name("moved")) }

// call is a function that takes time, as a call to another system does.
func (s step) call(f flow) flow {
	rows := withoutNulls(f.rows)
	takes := draw.MaybeSpan(s.choice("takes"), 0.8, 0, time.Millisecond, 500*time.Millisecond)
	takes = min(takes, 2*time.Minute/time.Duration(len(rows)+1)).Round(time.Millisecond)
	f.works += takes * time.Duration(len(rows))
	return f.thenSame(fmt.Sprintf("Map(takes %v)", takes), rows, func(_ *stream.App, n node) *values {
		return stream.Map(n.values, func(r record, emit func(value)) error {
			if !r.Null {
				time.Sleep(takes)
				emit(r.Value)
			}
			return nil
		})
	})
}

func (s step) filter(f flow) flow {
	keeps := func(v value) bool { return v.Sum%3 != 0 }
	rows := slices.DeleteFunc(slices.Clone(f.rows), func(r row) bool { return r.value != nil && !keeps(*r.value) })
	return f.then("Filter", rows, func(_ *stream.App, n node) *values { return n.values.Filter(keeps) })
}

func (s step) merge(f flow) flow {
	usual := f.by
	if usual == byMixed {
		usual = byOrder
	}
	other := from(s.traffic.drawInput(s.number, usual))
	if other.by == f.by {
		f, other = s.coPartition(f, other)
	} else {
		f.by = byMixed
	}

	rows := inTrueOrder(slices.Concat(f.rows, other.rows))
	return f.meeting(other).thenSame(operatorWith("Merge", other), rows, func(app *stream.App, n node) *values {
		return n.values.Merge(other.build(app).values)
	})
}

// coPartition gives the other side of a join or a merge the key and the partitions of f.
func (s step) coPartition(f, other flow) (flow, flow) {
	if other.by != f.by {
		other = keyBy(other, s.name("other-key"), f.by)
	}
	if f.partitions != 0 && other.partitions != 0 && f.partitions != other.partitions {
		other = repartition(other, s.name("other-moved"))
	}
	f.partitions = cmp.Or(f.partitions, other.partitions)
	return f, other
}
