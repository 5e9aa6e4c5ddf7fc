package table

import (
	"fmt"
	"sync"

	"github.com/ottla-kafka/ottla/consumer/internal/decoding"
	"github.com/ottla-kafka/ottla/producer"
)

// Store has the newest value of each key.
type Store struct {
	// The decoders keep their results for Apply. One goroutine calls all three.
	DecodeKey, DecodeValue Decoder

	mu    sync.RWMutex
	rows  anyRows
	ready bool
	bad   map[string]error // by the bytes of the key: why its newest record cannot be decoded
}

// Decoder keeps what it decodes.
type Decoder = decoding.Decoder[struct{}]

type anyRows interface {
	set(c Change, ready bool) bool
	len() int
	dropTombstones()
}

type rows[K comparable, V any] struct {
	byKey map[K]row[V]
	// deleted remembers tombstones, because an older value of the key may arrive later from another partition. Once the
	// table is loaded, only tombstones of keys that have changed partitions are added.
	deleted map[K]Origin

	key   K // as last decoded
	value V
}

type row[V any] struct {
	value V
	from  Origin
}

// Origin orders the records of a key that has moved to another partition, as most keys do when a topic grows.
type Origin struct {
	Timestamp int64
	Partition int32
}

// olderThan reports whether a record from o is too old to replace the row from have. Within one partition the log's
// order decides, so it returns false.
func (o Origin) olderThan(have Origin) bool {
	return o.Partition != have.Partition && o.Timestamp < have.Timestamp
}

// Change is the record that the decoders have had last.
type Change struct {
	RawKey    []byte
	From      Origin
	Tombstone bool
	NoKey     bool // Err is about the key
	Err       error
}

// NewStore returns an empty Store.
func NewStore[K comparable, V any](key decoding.Decoder[K], value decoding.Decoder[V]) *Store {
	t := &rows[K, V]{byKey: map[K]row[V]{}, deleted: map[K]Origin{}}
	return &Store{DecodeKey: into(&t.key, key), DecodeValue: into(&t.value, value), rows: t, bad: map[string]error{}}
}

//go:noinline // or each caller compiles the closure again
func into[T any](result *T, decode decoding.Decoder[T]) Decoder {
	return func(topic string, headers producer.Headers, data []byte) (none struct{}, err error) {
		*result, err = decode(topic, headers, data)
		return none, err
	}
}

// Apply stores a decoded record. It returns true if the table is loaded and this is its only undecodable record.
func (t *Store) Apply(c Change) (firstBad bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !c.NoKey && !t.rows.set(c, t.ready) {
		return false
	}
	if c.Err == nil || c.Tombstone {
		delete(t.bad, string(c.RawKey))
		return false
	}
	firstBad = len(t.bad) == 0 && t.ready
	t.bad[string(c.RawKey)] = c.Err
	return firstBad
}

// set changes a row, unless the record is older than what is known.
func (t *rows[K, V]) set(c Change, ready bool) bool {
	old, had := t.byKey[t.key]
	if had && c.From.olderThan(old.from) {
		return false
	}
	if tombstone, ok := t.deleted[t.key]; ok && c.From.olderThan(tombstone) {
		return false
	}
	if !c.Tombstone && c.Err == nil {
		t.byKey[t.key] = row[V]{t.value, c.From}
		delete(t.deleted, t.key)
		return true
	}
	delete(t.byKey, t.key)
	if !ready || (had && old.from.Partition != c.From.Partition) {
		t.deleted[t.key] = c.From
	}
	return true
}

func (t *rows[K, V]) len() int        { return len(t.byKey) }
func (t *rows[K, V]) dropTombstones() { t.deleted = map[K]Origin{} }

// Loaded marks the table as loaded, and drops the remembered tombstones.
func (t *Store) Loaded() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows.dropTombstones()
	t.ready = true
}

// Get returns the value of a key. K and V are those of NewStore.
func Get[K comparable, V any](t *Store, key K) (V, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	r, ok := t.rows.(*rows[K, V]).byKey[key]
	return r.value, ok
}

// Len returns the number of keys.
func (t *Store) Len() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.rows.len()
}

// All returns a copy of the rows. K and V are those of NewStore.
func All[K comparable, V any](t *Store) ([]K, []V) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	byKey := t.rows.(*rows[K, V]).byKey
	keys, values := make([]K, 0, len(byKey)), make([]V, 0, len(byKey))
	for key, r := range byKey {
		keys, values = append(keys, key), append(values, r.value)
	}
	return keys, values
}

// Undecodable counts the keys whose newest record cannot be decoded, and names one of these records.
func (t *Store) Undecodable() error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, err := range t.bad {
		return fmt.Errorf("the newest record of %d key(s) cannot be decoded; "+
			"correct the decoder, or write another value or a tombstone: %w", len(t.bad), err)
	}
	return nil
}
