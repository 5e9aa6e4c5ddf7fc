package stream

import (
	"reflect"

	"github.com/ottla-kafka/ottla/txn/stream/internal/format"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// store is the state of an operator, with the formats of its changelog.
type store[K comparable, V any] struct {
	*machine.Store
	formats formats[K, V]
}

// newStore is addStore with the formats of K and V.
func newStore[K comparable, V any](a *App, n *machine.Node, name string, spec machine.Store) store[K, V] {
	a.check(name != "", "%s: the name is empty", n.Label)
	s := a.addStore(n, name, spec)
	f := formatsOf[K, V](a, s.Topic)
	s.Formats = f.String()
	s.Keys.Decode, s.Keys.Encode = f.key.Untyped()
	err := f.check(true)
	a.check(err == nil, "%s: %w", n.Label, err)
	a.stores[name] = namedStore{s, n.Label, reflect.TypeFor[K](), reflect.TypeFor[V]()}
	return store[K, V]{s, f}
}

// addStore gives a node a store. spec has all but the names.
func (a *App) addStore(n *machine.Node, name string, spec machine.Store) *machine.Store {
	spec.Name, spec.Topic = name, machine.ChangelogOf(a.name, name)
	n.Stores = append(n.Stores, &spec)
	n.Keyed = true
	n.Timed = n.Timed || spec.Due != nil
	return &spec
}

// rows is an operator's access to the partition of a store. After an error, the stage task has failed.
type rows[K comparable, V any] struct {
	formats[K, V]
	table     *machine.Table // not embedded: Go would compile its methods again for each K and V, in each operator
	stageTask *machine.StageTask
	rowKey    []byte
}

func (s store[K, V]) open(st *machine.StageTask) *rows[K, V] {
	return &rows[K, V]{table: st.Table(s.Store), formats: s.formats, stageTask: st}
}

// encodeKey returns the bytes of a key, valid until the next call. It returns nil for a null key.
func (r *rows[K, V]) encodeKey(key K, null bool) []byte {
	if null {
		return nil
	}
	return encode(r.stageTask, &r.key, &r.keyBuf, key)
}

// keyOf is encodeKey, and counts a null key.
func (r *rows[K, V]) keyOf(key K, null bool) []byte {
	b := r.encodeKey(key, null)
	if b == nil && !r.stageTask.Failed() {
		r.stageTask.NoKey()
	}
	return b
}

// withSuffix returns the key of a row: that of the record, and numbers of 8 bytes. It is valid until the next call.
func (r *rows[K, V]) withSuffix(key []byte, numbers ...int64) []byte {
	r.rowKey = machine.AppendNumbers(append(r.rowKey[:0], key...), numbers...)
	return r.rowKey
}

// number reads the first 8 bytes.
func number[T string | []byte](b T) (n int64) {
	for i := range 8 {
		n = n<<8 | int64(b[i])
	}
	return n
}

func (r *rows[K, V]) encodeValue(v V) []byte { return encode(r.stageTask, &r.value, &r.valueBuf, v) }

// load decodes what was stored. nil is the zero T.
func load[T any](st *machine.StageTask, c *format.Codec[T], data []byte) (v T, ok bool) {
	if data == nil {
		return v, !st.Failed()
	}
	v, err := c.Load(data)
	st.Fail(err)
	return v, !st.Failed()
}

func (r *rows[K, V]) decodeValue(data []byte) (V, bool) { return load(r.stageTask, &r.value, data) }
func (r *rows[K, V]) decodeKey(data []byte) (K, bool)   { return load(r.stageTask, &r.key, data) }

// lookUp returns the row of a key and its time, or nil.
func (r *rows[K, V]) lookUp(key K, null bool) (*V, int64) {
	if b := r.encodeKey(key, null); b != nil {
		if data, time := r.table.Get(b); data != nil {
			v, _ := r.decodeValue(data)
			return &v, time
		}
	}
	return nil, 0
}
