package stream

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/txn/stream/internal/run"
	"github.com/ottla-kafka/ottla/wire"
)

// GlobalTable has all rows of a topic in the memory of each process. Any function of its App can look up any key.
type GlobalTable[K comparable, V any] struct {
	copies *run.Copies
}

// Global reads a compacted topic into a GlobalTable. Run loads it before it processes any record, and then follows it.
// Use it for small tables that change rarely, such as countries or settings. It needs no co-partitioning and no internal
// topic, and is in memory also with OnDisk.
//
// A lookup finds the row that the process has at that moment, whatever the record's time. So a replay may give other
// results than a live run. Join and JoinForeign follow the times.
//
// The table is a consumer.Table. If the newest record of a key cannot be decoded, Run does not start, also with
// DeadLetter. If such a record comes later, it removes its row, and the log warns.
func Global[K comparable, V any](a *App, topic string) *GlobalTable[K, V] {
	f := formatsOf[K, V](a, topic)
	a.check(wire.ValidTopicName(topic), "Global: %q is no valid name of a topic", topic)
	err := f.topic.check(false)
	a.check(err == nil, "Global %s: %w", topic, err)
	key, value := f.key.Decoder, f.value.Decoder
	if a.options.RecoverPanics {
		key, value = recovering(key), recovering(value)
	}
	copies := &run.Copies{Topic: topic, Load: func(ctx context.Context, cl *client.Client) (run.Copy, error) {
		return consumer.NewTable(ctx, cl, topic, key, value)
	}}
	a.run.Globals = append(a.run.Globals, copies)
	a.options.Globals = append(a.options.Globals, machine.Global{Topic: topic, Formats: f.topic.String()})
	return &GlobalTable[K, V]{copies}
}

// Get returns the row of a key. Do not change what it points to. It is safe for concurrent use. Outside of the App's
// functions, it finds nothing until Run has loaded the table.
func (g *GlobalTable[K, V]) Get(key K) (value V, found bool) {
	if table, ok := g.copies.Current().(*consumer.Table[K, V]); ok {
		return table.Get(key)
	}
	return value, false
}

// recovering turns a panic of a decoder into its error.
func recovering[T any](decode consumer.Decoder[T]) consumer.Decoder[T] {
	return func(topic string, headers consumer.Headers, data []byte) (v T, err error) {
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("panic: %v", p)
			}
		}()
		return decode(topic, headers, data)
	}
}
