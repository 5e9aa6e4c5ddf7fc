package table

import (
	"fmt"
	"sync"
)

// Rows has the newest value of each key.
type Rows[K comparable, V any] struct {
	mu   sync.RWMutex
	rows map[K]row[V]
	// deleted remembers tombstones, because an older value of the key may arrive later from another partition. Once the
	// table is loaded, only tombstones of keys that have changed partitions are added.
	deleted map[K]Origin
	ready   bool
	bad     map[string]error // by the bytes of the key: why its newest record cannot be decoded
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

// Change is a decoded record.
type Change[K comparable, V any] struct {
	RawKey    []byte
	Key       K
	Value     V
	From      Origin
	Tombstone bool
	NoKey     bool // Err is about the key
	Err       error
}

// NewRows returns empty rows.
func NewRows[K comparable, V any]() Rows[K, V] {
	return Rows[K, V]{rows: map[K]row[V]{}, deleted: map[K]Origin{}, bad: map[string]error{}}
}

// Apply stores a decoded record. It returns true if the table is loaded and this is its only undecodable record.
func (t *Rows[K, V]) Apply(c Change[K, V]) (firstBad bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !c.NoKey && !t.set(c) {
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

// set changes a row, unless the record is older than what is known. t.mu is held.
func (t *Rows[K, V]) set(c Change[K, V]) bool {
	old, had := t.rows[c.Key]
	if had && c.From.olderThan(old.from) {
		return false
	}
	if tombstone, ok := t.deleted[c.Key]; ok && c.From.olderThan(tombstone) {
		return false
	}
	if !c.Tombstone && c.Err == nil {
		t.rows[c.Key] = row[V]{c.Value, c.From}
		delete(t.deleted, c.Key)
		return true
	}
	delete(t.rows, c.Key)
	if !t.ready || (had && old.from.Partition != c.From.Partition) {
		t.deleted[c.Key] = c.From
	}
	return true
}

// Loaded marks the table as loaded, and drops the remembered tombstones.
func (t *Rows[K, V]) Loaded() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deleted, t.ready = map[K]Origin{}, true
}

// Get returns the value of a key.
func (t *Rows[K, V]) Get(key K) (V, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	r, ok := t.rows[key]
	return r.value, ok
}

// Len returns the number of keys.
func (t *Rows[K, V]) Len() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.rows)
}

// All returns a copy of the rows.
func (t *Rows[K, V]) All() ([]K, []V) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	keys, values := make([]K, 0, len(t.rows)), make([]V, 0, len(t.rows))
	for key, r := range t.rows {
		keys, values = append(keys, key), append(values, r.value)
	}
	return keys, values
}

// Undecodable counts the keys whose newest record cannot be decoded, and names one of these records.
func (t *Rows[K, V]) Undecodable() error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, err := range t.bad {
		return fmt.Errorf("the newest record of %d key(s) cannot be decoded; "+
			"correct the decoder, or write another value or a tombstone: %w", len(t.bad), err)
	}
	return nil
}
