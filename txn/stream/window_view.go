package stream

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	consumerseam "github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// WindowsOf is Table.View for the open windows of a Window, Sliding or Sessions, by its name. A is the type of the
// aggregate. A key's row has its windows in the order of their starts. Describe the whole App first.
//
// A window leaves the view when it closes. To query closed windows, collect the results with Fold. The windows that one
// transaction changes appear one by one, so a session that grows is missing for a moment.
func WindowsOf[K comparable, A any](ctx context.Context, cl *client.Client, a *App,
	name string) (*consumer.Table[K, []Windowed[A]], error) {
	hasWindows := func(s *machine.Store) bool { return boundsOf(s) != nil }
	s, err := a.viewed(ctx, cl, name, reflect.TypeFor[K](), reflect.TypeFor[A](), hasWindows,
		"Window, Sliding and Sessions")
	if err != nil {
		return nil, err
	}
	f := formatsOf[K, A](a, s.Topic)
	decode := f.value.Decoder
	open := func() (consumer.Interceptor, consumer.Decoder[[]Windowed[A]]) {
		all := &windowsByKey{suffix: s.Suffix, bounds: boundsOf(s), byKey: map[string][]viewedWindow{}}
		return all.apply, func(topic string, _ consumer.Headers, sample []byte) ([]Windowed[A], error) {
			if len(sample) > 0 { // after a failure, the table tries the decoder on records that apply has not seen
				_, err := decode(topic, nil, sample)
				return nil, err
			}
			list := make([]Windowed[A], len(all.last))
			for i := range all.last {
				w := &all.last[i]
				if w.value == nil {
					v, err := decode(topic, nil, w.data)
					if err != nil {
						return nil, err
					}
					w.value, w.data = &v, nil
				}
				list[i] = windowed(w.start, w.end, *w.value.(*A))
			}
			return list, nil
		}
	}
	return consumerseam.NewMergedTable(ctx, cl, s.Topic, f.key.Decoder, open)
}

// boundsOf returns the reader of the suffixes of a store of windows, or nil for another store.
func boundsOf(s *machine.Store) func(suffix []byte) (start, end int64) {
	if s.Kind == "sessions" {
		return sessionBounds[[]byte]
	}
	for _, kind := range []string{"window/%d", "sliding/%d"} {
		var w span
		if _, err := fmt.Sscanf(s.Kind, kind, &w.size); err == nil {
			return w.bounds
		}
	}
	return nil
}

// windowsByKey collects the records of a changelog of windows.
type windowsByKey struct {
	suffix int
	bounds func(suffix []byte) (start, end int64)
	byKey  map[string][]viewedWindow
	last   []viewedWindow // of the key of the last record
}

type viewedWindow struct {
	start, end int64
	data       []byte // until it is decoded
	value      any    // a pointer to the aggregate
}

// apply takes the record of a window, and makes it one of the window's key. That is null if no window is left.
func (all *windowsByKey) apply(r *consumer.Record) {
	cut := len(r.Key) - all.suffix
	if cut < 0 {
		r.Key = nil // the table warns
		return
	}
	key, suffix := r.Key[:cut], r.Key[cut:]
	list := all.byKey[string(key)]
	w := viewedWindow{data: bytes.Clone(r.Value)}
	w.start, w.end = all.bounds(suffix)
	i, found := slices.BinarySearchFunc(list, w, func(a, b viewedWindow) int {
		return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(a.end, b.end))
	})
	switch isClosed := all.suffix == windowSuffix && suffix[windowSuffix-1] == closedWindow; {
	case isClosed:
	case r.Value != nil && found:
		list[i] = w
	case r.Value != nil:
		list = slices.Insert(list, i, w)
	case found:
		list = slices.Delete(list, i, i+1)
	}
	r.Key, r.Value = key, []byte{}
	all.last, all.byKey[string(key)] = list, list
	if len(list) == 0 {
		r.Value = nil
		delete(all.byKey, string(key))
	}
}
