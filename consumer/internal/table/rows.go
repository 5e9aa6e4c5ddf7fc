package table

import (
	"fmt"
	"sync"

	"github.com/ottla-kafka/ottla/consumer/internal/decoding"
	"github.com/ottla-kafka/ottla/producer"
)

// Store has the newest value of each key.
type Store struct {
	mu    sync.RWMutex
	rows  anyRows
	ready bool
	bad   map[string]error // by the bytes of the key: why its newest record cannot be decoded
}

// Row keeps what the decoders make of one record, for Apply. It can then take the next record.
type Row interface {
	DecodeKey(topic string, headers producer.Headers, data []byte) (struct{}, error)
	DecodeValue(topic string, headers producer.Headers, data []byte) (struct{}, error)
	set(c Change, ready bool) bool
}

// Decoder is a method of a Row.
type Decoder = decoding.Decoder[struct{}]

type anyRows interface {
	newRow() Row
	decoders() (key, value any)
	len() int
	dropTombstones()
}

type rows[K comparable, V any] struct {
	decodeKey   decoding.Decoder[K]
	decodeValue decoding.Decoder[V]

	byKey map[K]row[V]
	// deleted remembers tombstones, because an older value of the key may arrive later from another partition. Once the
	// table is loaded, only tombstones of keys that have changed partitions are added.
	deleted map[K]Origin
}

// decoded implements Row.
type decoded[K comparable, V any] struct {
	of    *rows[K, V]
	key   K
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

// Change is a record that the decoders have had.
type Change struct {
	Row       Row
	RawKey    []byte
	From      Origin
	Tombstone bool
	NoKey     bool // Err is about the key
	Err       error
}

// NewStore returns an empty Store.
func NewStore[K comparable, V any](key decoding.Decoder[K], value decoding.Decoder[V]) *Store {
	t := &rows[K, V]{decodeKey: key, decodeValue: value, byKey: map[K]row[V]{}, deleted: map[K]Origin{}}
	return &Store{rows: t, bad: map[string]error{}}
}

// NewRow returns a Row for this Store.
func (t *Store) NewRow() Row { return t.rows.newRow() }

// Decoders returns the arguments of NewStore.
func (t *Store) Decoders() (key, value any) { return t.rows.decoders() }

func (d *decoded[K, V]) DecodeKey(topic string, headers producer.Headers, data []byte) (none struct{}, err error) {
	d.key, err = d.of.decodeKey(topic, headers, data)
	return none, err
}

func (d *decoded[K, V]) DecodeValue(topic string, headers producer.Headers, data []byte) (none struct{}, err error) {
	d.value, err = d.of.decodeValue(topic, headers, data)
	return none, err
}

// Apply stores a decoded record. It returns true if the table is loaded and this is its only undecodable record.
func (t *Store) Apply(c Change) (firstBad bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !c.NoKey && !c.Row.set(c, t.ready) {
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
func (d *decoded[K, V]) set(c Change, ready bool) bool {
	t := d.of
	key, value := d.key, d.value
	*d = decoded[K, V]{of: t} // an idle Row must not keep a replaced value in memory

	old, had := t.byKey[key]
	if had && c.From.olderThan(old.from) {
		return false
	}
	if tombstone, ok := t.deleted[key]; ok && c.From.olderThan(tombstone) {
		return false
	}
	if !c.Tombstone && c.Err == nil {
		t.byKey[key] = row[V]{value, c.From}
		delete(t.deleted, key)
		return true
	}
	delete(t.byKey, key)
	if !ready || (had && old.from.Partition != c.From.Partition) {
		t.deleted[key] = c.From
	}
	return true
}

func (t *rows[K, V]) newRow() Row                { return &decoded[K, V]{of: t} }
func (t *rows[K, V]) decoders() (key, value any) { return t.decodeKey, t.decodeValue }
func (t *rows[K, V]) len() int                   { return len(t.byKey) }
func (t *rows[K, V]) dropTombstones()            { t.deleted = map[K]Origin{} }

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
