package consumer

import (
	"fmt"
	"sync"
)

// tableRows has the newest value of each key.
type tableRows[K comparable, V any] struct {
	mu   sync.RWMutex
	rows map[K]tableRow[V]
	// deleted remembers tombstones, because an older value of the key may arrive later from another partition. Once the
	// table is loaded, only tombstones of keys that have changed partitions are added.
	deleted map[K]rowOrigin
	ready   bool
	bad     map[string]error // by the bytes of the key: why its newest record cannot be decoded
}

type tableRow[V any] struct {
	value V
	from  rowOrigin
}

// rowOrigin orders the records of a key that has moved to another partition, as most keys do when a topic grows.
type rowOrigin struct {
	timestamp int64
	partition int32
}

// olderThan reports whether a record from o is too old to replace the row from have. Within one partition the log's
// order decides, so it returns false.
func (o rowOrigin) olderThan(have rowOrigin) bool {
	return o.partition != have.partition && o.timestamp < have.timestamp
}

// rowChange is a decoded record.
type rowChange[K comparable, V any] struct {
	rawKey    []byte
	key       K
	value     V
	from      rowOrigin
	tombstone bool
	noKey     bool // err is about the key
	err       error
}

func newTableRows[K comparable, V any]() tableRows[K, V] {
	return tableRows[K, V]{rows: map[K]tableRow[V]{}, deleted: map[K]rowOrigin{}, bad: map[string]error{}}
}

// apply stores a decoded record. It returns true if the table is loaded and this is its only undecodable record.
func (t *tableRows[K, V]) apply(c rowChange[K, V]) (firstBad bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !c.noKey && !t.set(c) {
		return false
	}
	if c.err == nil || c.tombstone {
		delete(t.bad, string(c.rawKey))
		return false
	}
	firstBad = len(t.bad) == 0 && t.ready
	t.bad[string(c.rawKey)] = c.err
	return firstBad
}

// set changes a row, unless the record is older than what is known. t.mu is held.
func (t *tableRows[K, V]) set(c rowChange[K, V]) bool {
	row, had := t.rows[c.key]
	if had && c.from.olderThan(row.from) {
		return false
	}
	if tombstone, ok := t.deleted[c.key]; ok && c.from.olderThan(tombstone) {
		return false
	}
	if !c.tombstone && c.err == nil {
		t.rows[c.key] = tableRow[V]{c.value, c.from}
		delete(t.deleted, c.key)
		return true
	}
	delete(t.rows, c.key)
	if !t.ready || (had && row.from.partition != c.from.partition) {
		t.deleted[c.key] = c.from
	}
	return true
}

// loaded marks the table as loaded, and drops the remembered tombstones.
func (t *tableRows[K, V]) loaded() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deleted, t.ready = map[K]rowOrigin{}, true
}

func (t *tableRows[K, V]) get(key K) (V, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	row, ok := t.rows[key]
	return row.value, ok
}

func (t *tableRows[K, V]) len() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.rows)
}

func (t *tableRows[K, V]) all() ([]K, []V) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	keys, values := make([]K, 0, len(t.rows)), make([]V, 0, len(t.rows))
	for key, row := range t.rows {
		keys, values = append(keys, key), append(values, row.value)
	}
	return keys, values
}

// undecodable counts the keys whose newest record cannot be decoded, and names one of these records.
func (t *tableRows[K, V]) undecodable() error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, err := range t.bad {
		return fmt.Errorf("the newest record of %d key(s) cannot be decoded; correct the decoder, or write another value or a tombstone: %w", len(t.bad), err)
	}
	return nil
}
