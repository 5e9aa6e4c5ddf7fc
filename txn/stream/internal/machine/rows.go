package machine

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
)

// Disk is stream.Store.
type Disk interface {
	Get(key []byte) ([]byte, error)
	Scan(from, to []byte, yield func(key, value []byte) bool) error
	Apply(rows map[string][]byte) error
}

type row struct {
	key     string
	value   []byte // nil if the row does not exist
	time    int64
	changed bool // in the open transaction
	// small holds a short value, such as a count. It fills the row up to a cache line, and saves a cache miss.
	small [15]byte
}

// change is a row as it was before the open transaction.
type change struct {
	row      *row
	time     int64
	from, to int // of the old value in rows.undo
	existed  bool
}

// rows is a map with transactions. Without a disk it holds all rows, and changes them in place. With a disk it holds
// only the rows that the open transaction has touched.
type rows struct {
	state  *State
	prefix string // of the keys on disk

	byKey  map[string]*row // nil if the rows are scanned
	sorted tree
	found  spot // of the key that find has last looked for
	// eager means that a deleted row leaves the tree at once, while its path is in the CPU's cache. Otherwise it stays
	// until the commit, so that a key that returns has only one change. Rows with a disk or with byKey are never eager.
	eager bool

	changes []change
	undo    []byte
}

// find returns the row of a key if it is in memory, or nil.
func (s *rows) find(key []byte) (r *row) {
	if s.byKey != nil {
		return s.byKey[string(key)]
	}
	r, s.found = s.sorted.find(key)
	return r
}

// rowOverhead is about what a row costs in memory beside its key and value.
const rowOverhead = 128

// insert adds the row that find has just missed.
func (s *rows) insert(r *row) *row {
	s.state.pendingBytes += int64(rowOverhead + len(r.key) + len(r.value))
	if s.byKey != nil {
		s.byKey[r.key] = r
	} else {
		s.sorted.insertAt(s.found, r)
	}
	return r
}

func (s *rows) remove(r *row) {
	if s.byKey != nil {
		delete(s.byKey, r.key)
	} else {
		s.sorted.remove(r.key)
	}
}

// get returns the row of a key. If there is none, the result is nil or has a nil value.
func (s *rows) get(key []byte) *row {
	r := s.find(key)
	if r != nil || s.state.disk == nil {
		return r
	}
	stored, err := s.state.disk.Get(append([]byte(s.prefix), key...))
	s.state.fail(err)
	return s.insert(s.fromDisk(string(key), stored))
}

// fromDisk decodes a row. On disk, a value begins with the row's time.
func (s *rows) fromDisk(key string, stored []byte) *row {
	if len(stored) >= 8 {
		return &row{key: key, value: stored[8:], time: int64(binary.BigEndian.Uint64(stored))}
	}
	if stored != nil {
		s.state.fail(fmt.Errorf("a row has %d bytes, and needs at least 8: delete the copy on disk", len(stored)))
	}
	return &row{key: key}
}

// set changes the row that find or insert has just returned. It copies value.
func (s *rows) set(r *row, value []byte, time int64) {
	if !r.changed {
		from := len(s.undo)
		if s.state.disk == nil {
			s.undo = append(s.undo, r.value...)
		}
		r.changed, s.changes = true, append(s.changes, change{r, r.time, from, len(s.undo), r.value != nil})
	}

	r.time, s.state.pendingBytes = time, s.state.pendingBytes+int64(max(len(value)-len(r.value), 0))
	switch {
	case value == nil:
		r.value = nil
		if s.eager {
			s.sorted.removeAt(s.found, r)
		}
	case len(value) <= len(r.small):
		r.value = append(r.small[:0], value...)
	case r.value == nil || cap(r.value) > 2*len(value)+64:
		r.value = append([]byte{}, value...)
	default:
		r.value = append(r.value[:0], value...)
	}
}

// scan appends up to limit rows, from one key up to but not including the other.
func (s *rows) scan(found []*row, from, to string, limit int) []*row {
	start := len(found)
	s.sorted.ascend(from, to, func(r *row) bool {
		if r.value != nil {
			found = append(found, r)
		}
		return len(found)-start < limit
	})
	if s.state.disk == nil {
		return found
	}
	return append(found[:start], s.withDisk(slices.Clone(found[start:]), from, to, limit)...)
}

// withDisk adds the rows of a scan that the open transaction has not touched.
func (s *rows) withDisk(found []*row, from, to string, limit int) []*row {
	touched := len(found)
	s.state.fail(s.state.disk.Scan([]byte(s.prefix+from), []byte(s.prefix+to), func(key, value []byte) bool {
		key = key[len(s.prefix):]
		if s.find(key) == nil {
			found = append(found, s.fromDisk(string(key), slices.Clone(value)))
		}
		return len(found)-touched < limit
	}))
	slices.SortFunc(found, func(a, b *row) int { return strings.Compare(a.key, b.key) })
	return found[:min(limit, len(found))]
}

// commit ends the transaction. With a disk, it adds the changes to batch.
func (s *rows) commit(batch map[string][]byte) {
	for _, c := range s.changes {
		r := c.row
		r.changed = false
		switch {
		case s.state.disk == nil:
			if r.value == nil && !s.eager {
				s.remove(r)
			}
		case r.value != nil:
			stored := binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(r.value)), uint64(r.time))
			batch[s.prefix+r.key] = append(stored, r.value...)
		case c.existed:
			batch[s.prefix+r.key] = nil
		}
	}
	s.end()
}

// rollBack goes backward, because an eager deletion may have made room for another row with the same key.
func (s *rows) rollBack() {
	for _, c := range slices.Backward(s.changes) {
		r := c.row
		removed := s.eager && r.value == nil
		r.changed, r.time = false, c.time
		if c.existed {
			r.value = append([]byte{}, s.undo[c.from:c.to]...)
		}
		switch {
		case c.existed && removed:
			s.sorted.insert(r)
		case !c.existed && !removed:
			s.remove(r)
		}
	}
	s.end()
}

// end forgets the changes of the transaction. With a disk, it frees the rows too.
func (s *rows) end() {
	clear(s.changes)
	s.changes, s.undo = s.changes[:0], s.undo[:0]
	if s.state.disk != nil {
		s.empty()
	}
}

func (s *rows) empty() {
	clear(s.byKey)
	s.sorted = tree{}
}
