package stream

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/txn/stream/internal/run"
)

// ErrNotHere means that this process has no complete copy of the task that may have a key. See Table.Get.
var ErrNotHere = run.ErrNotHere

// Get returns the committed row of a key, from the state that Run has in this process. Unlike View it needs no second
// copy, so a table of OnDisk may be larger than memory.
//
// With Warm, it finds any key; the rows of other processes lag by one transaction. Otherwise the error matches
// ErrNotHere for a key that another process may have. So it does before Run, after it, and during a restore.
// While the brokers are away, Get may wait for them, and then fails in that way, also with Warm. A View keeps answering.
//
// State in memory is read by its worker, between two batches of records. ctx limits that wait. So do not call Get from
// a function of the App, which would wait for itself: use Join.
func (t *Table[K, V]) Get(ctx context.Context, key K) (value V, found bool, err error) {
	data, err := t.formats.key.Encode(new([]byte), key)
	if data != nil {
		data, err = t.app.statuses.Get(ctx, t.store, key, data)
	}
	if data != nil {
		value, err = t.formats.value.Load(data)
	}
	return value, data != nil && err == nil, t.app.queryError("query", t.store.Name, err)
}

// ViewOf is Table.View for the state of a Process, or for a table, by its name. S is the type of State.Value. A key
// whose value is zero has no row. Describe the whole App first.
func ViewOf[K comparable, S any](ctx context.Context, cl *client.Client, a *App,
	name string) (*consumer.Table[K, S], error) {
	viewable := func(s *machine.Store) bool { return s.Kind == "process" || s.Kind == "table" }
	s, err := a.viewed(ctx, cl, name, reflect.TypeFor[K](), reflect.TypeFor[S](), viewable, "a Process or a table")
	if err != nil {
		return nil, err
	}
	f := formatsOf[K, S](a, s.Topic)
	return consumer.NewTable(ctx, cl, s.Topic, f.key.Decoder, f.value.Decoder)
}

// namedStore is a store with its types.
type namedStore struct {
	*machine.Store
	label      string
	key, value reflect.Type
}

// viewed returns a store for a view with some types. Its changelog exists then.
func (a *App) viewed(ctx context.Context, cl *client.Client, name string, key, value reflect.Type,
	fits func(*machine.Store) bool, what string) (*machine.Store, error) {
	var err error
	switch s, ok := a.stores[name]; {
	case !ok:
		err = fmt.Errorf("no operator has that name; those with state are %q", slices.Sorted(maps.Keys(a.stores)))
	case !fits(s.Store):
		err = errors.New("that is the state of " + s.label + ", and this function is for that of " + what)
	case s.key != key || s.value != value:
		err = fmt.Errorf("its types are %v and %v, not %v and %v", s.key, s.value, key, value)
	default:
		return s.Store, a.prepareView(ctx, cl, s.Store)
	}
	return nil, a.queryError("view", name, err)
}

// prepareView creates the internal topics if a changelog does not exist.
func (a *App) prepareView(ctx context.Context, cl *client.Client, s *machine.Store) error {
	plan, err := a.plan()
	if err == nil {
		var exists bool
		exists, err = run.Exists(ctx, cl, s.Topic)
		if err == nil && !exists {
			_, _, err = run.Prepare(ctx, cl, plan)
		}
	}
	return a.queryError("view", s.Name, err)
}

func (a *App) queryError(what, store string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("stream: application %q: %s of %q: %w", a.name, what, store, err)
}
