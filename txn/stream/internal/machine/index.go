package machine

import "encoding/binary"

// index orders the rows of a Table by the time at which their operator must look at them again. It is derived from the
// rows, so it has no changelog. A key is
//
//	section (1) | time (7) | suffix of the row's key | record's key
//
// Each section is a queue of its own.
type index struct {
	rows   rows
	floors [sections]floor
	key    []byte
	found  []*row
}

const sections = 3

// NotDue is the section of a row that has no place in the index.
const NotDue = -1

// floor is a lower bound of the keys of a section. It saves most scans, and lets the others skip deleted keys.
type floor struct {
	key   string
	time  int64 // never if the section is empty
	exact bool  // key is the section's first
}

// forgetFloors makes the next search begin at the start of each section, after rows may have come back.
func (x *index) forgetFloors() {
	for section := range x.floors {
		x.floors[section] = floor{key: string(rune(section))}
	}
}

// place returns the section (1) and the time (7) of a row in the index. It is never for a nil value.
func (s *Store) place(key, value []byte, time int64) uint64 {
	switch {
	case value == nil:
		return never
	case s.MaxAge > 0:
		return uint64(min(time, MaxTime))
	}
	section, due, _ := s.Due(key[len(key)-s.Suffix:], value)
	if section == NotDue {
		return never
	}
	return uint64(section)<<56 | uint64(due)
}

// update moves a row from one place to another.
func (x *index) update(s *Store, key []byte, from, to uint64) {
	cut := len(key) - s.Suffix
	if from == to {
		return
	}
	x.key = append(append(append(x.key[:0], 0, 0, 0, 0, 0, 0, 0, 0), key[cut:]...), key[:cut]...)
	if from != never {
		binary.BigEndian.PutUint64(x.key, from)
		if r, f := x.set(nil), &x.floors[from>>56]; r.key == f.key {
			f.exact = false
		}
	}
	if to != never {
		binary.BigEndian.PutUint64(x.key, to)
		if r, f := x.set(present), &x.floors[to>>56]; r.key <= f.key {
			*f = floor{r.key, int64(to & MaxTime), true}
		}
	}
}

// present is the value of every key of an index.
var present = []byte{}

// set adds or deletes x.key. It needs no look at the disk: a key that is deleted exists, and one that is added does not.
func (x *index) set(value []byte) *row {
	r := x.rows.find(x.key)
	if r == nil {
		r = x.rows.insert(&row{key: string(x.key)})
		if value == nil {
			r.value = present
		}
	}
	x.rows.set(r, value, 0)
	return r
}

// first returns the first key of a section and its time, if that is at most upTo.
func (x *index) first(section int, upTo int64) (key string, time int64, ok bool) {
	f := &x.floors[section]
	if f.time <= upTo && !f.exact {
		end := string(rune(section + 1))
		x.found = x.rows.scan(x.found[:0], f.key, end, 1)
		*f = (floor{end, never, true})
		if len(x.found) > 0 {
			f.key, f.time = x.found[0].key, int64(prefixOf(x.found[0].key)&MaxTime)
		}
	}
	return f.key, f.time, f.time <= upTo && f.time != never
}

// appendRowKey appends the key of the row that a key of the index stands for.
func appendRowKey(dst []byte, s *Store, indexKey string) []byte {
	return append(append(dst, indexKey[8+s.Suffix:]...), indexKey[8:8+s.Suffix]...)
}
