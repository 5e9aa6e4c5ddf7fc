package ways

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// rows is a loaded table.
type rows[V any] interface {
	Len() int
	Get(key string) (V, bool)
}

type mapRows[V any] map[string]V

func (m mapRows[V]) Len() int { return len(m) }

func (m mapRows[V]) Get(key string) (V, bool) {
	v, ok := m[key]
	return v, ok
}

func loadStrings(ctx context.Context, j work.Job, m *work.Meter) error {
	table, err := load(ctx, j, m, consumer.String, func(data []byte) (string, error) { return string(data), nil })
	if err != nil {
		return err
	}
	values := valuesOf(j)
	return checkRows(j, table, func(i int, value string) bool { return value == string(values.At(i)) })
}

// load reads the job's input into a Table, or with franz-go into a map. Each client has its own decoder.
func load[V any](ctx context.Context, j work.Job, m *work.Meter, ours consumer.Decoder[V],
	theirs func([]byte) (V, error), opts ...consumer.Option) (rows[V], error) {
	m.Start()
	defer m.Stop(j.Records)
	if j.Client == report.Ottla {
		cl, err := client.New(client.Seeds(j.Addr))
		if err != nil {
			return nil, err
		}
		return consumer.NewTable(ctx, cl, j.Input, consumer.String, ours, opts...)
	}
	table := mapRows[V]{}
	return table, readAll(ctx, j, j.Input, func(r *kgo.Record) (err error) {
		table[string(r.Key)], err = theirs(r.Value)
		return err
	})
}

// checkRows returns an error unless the table has a row for each record i, and no other.
func checkRows[V any](j work.Job, table rows[V], isRight func(i int, value V) bool) error {
	if table.Len() != j.Records {
		return fmt.Errorf("the table has %d rows, expected %d", table.Len(), j.Records)
	}
	for i := range j.Records {
		key := j.Shape().Key(i, j.UniqueKeys)
		if value, ok := table.Get(string(key)); !ok || !isRight(i, value) {
			return fmt.Errorf("the row of the key %q is missing or wrong", key)
		}
	}
	return nil
}
