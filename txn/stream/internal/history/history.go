// Package history keeps the earlier versions of the rows of a table, for stream.Versioned. It works on bytes, in the
// formats of the table's changelog.
package history

import (
	"encoding/binary"

	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// The table has the newest version of a key, unless that is a delete. A row of the history is an earlier one:
//
//	key    the row's key | end (8)
//	value  start (8) | the row's value
//
// It holds from start up to but not including end. A time in no version has no row. An empty value only says that a
// version or a delete begins at end, so that a record that comes later does not extend past it.
const timeSize = 8

// Store describes the store of a History, without its names.
func Store() machine.Store {
	return machine.Store{Kind: "history", Suffix: timeSize, Scanned: true, Due: dueAtEnd}
}

func dueAtEnd(suffix, value []byte) (section int, time int64, ok bool) {
	return 0, number(suffix), len(value) == 0 || len(value) >= timeSize
}

func number(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }

// History is the versions of a table in one task.
type History struct {
	stageTask     *machine.StageTask
	node          *machine.Node
	newest, older *machine.Table
	clock         *machine.Clock
	// forgotten is the time of the last delete that is no longer kept, and ended the end of the last such version.
	forgotten, ended int64

	key, value []byte
	found      []machine.Row
}

// Open returns the History of a node whose stores are the table and a Store. A version stays for keep after its end.
func Open(st *machine.StageTask, n *machine.Node, table, history *machine.Store, keep int64) *History {
	return machine.Once(st, history, func() *History {
		h := &History{stageTask: st, node: n, newest: st.Table(table), older: st.Table(history), clock: st.Clock(n),
			forgotten: -1, ended: -1}
		st.Keep(history, &h.clock.Seen, &h.clock.Now, &h.forgotten, &h.ended)
		st.Schedule(machine.Schedule{Node: n, Table: h.older, Clock: h.clock, Delay: keep, Silent: true, Fire: h.forget})
		return h
	})
}

// open is the end of the newest version.
const open = machine.MaxTime + 1

var endOfScan = machine.AppendNumbers(nil, open)

// span is what a key has at some time. If it has no row, value is nil and start is not known.
type span struct {
	value      []byte
	start, end int64
}

func (h *History) at(key []byte, time int64) span {
	value, start := h.newest.Get(key)
	s := span{value, start, open}
	if value == nil || start > time {
		h.value = machine.AppendNumbers(h.value[:0], time+1)
		h.found = h.older.ScanFirst(h.found[:0], key, h.value, endOfScan, 1)
		for _, row := range h.found {
			s = span{end: number([]byte(row.Suffix))}
			if len(row.Value) > 0 {
				s.value, s.start = row.Value[timeSize:], number(row.Value)
			}
		}
	}
	if s.value != nil && s.start > time {
		return span{end: s.start}
	}
	return s
}

// Get returns the value that a key had at a time, or nil. If that version may have been forgotten, the current record
// is late, and ok is false.
func (h *History) Get(reader *machine.Node, key []byte, time int64) (value []byte, ok bool) {
	value = h.at(key, time).value
	if value == nil && time < h.ended {
		h.stageTask.Late(reader, time, h.clock.Now)
		return nil, false
	}
	return value, true
}

// Put adds a version. A nil value is a delete. If newest is true, the caller must put it into the table.
func (h *History) Put(key, value []byte, time int64) (newest bool) {
	old := h.at(key, time)
	if old.value == nil && time < h.forgotten { // it might bring a deleted row back
		h.stageTask.Late(h.node, time, h.clock.Now)
		return false
	}
	h.clock.Observe(time)
	if old.value != nil && old.start < time {
		h.set(key, span{old.value, old.start, time})
	}
	if value == nil {
		if ending, _ := h.older.Get(h.keyOf(key, time)); ending == nil {
			h.set(key, span{end: time})
		}
	}
	changes := value != nil || old.value != nil
	if old.end != open && changes {
		h.set(key, span{value, time, old.end})
	}
	return old.end == open
}

func (h *History) keyOf(key []byte, end int64) []byte {
	h.key = machine.AppendNumbers(append(h.key[:0], key...), end)
	return h.key
}

func (h *History) set(key []byte, s span) {
	value := []byte{}
	if s.value != nil {
		h.value = append(machine.AppendNumbers(h.value[:0], s.start), s.value...)
		value = h.value
	}
	h.older.Put(h.keyOf(key, s.end), value, s.end)
}

func (h *History) forget(key []byte, end int64) {
	if h.at(key[:len(key)-timeSize], end).value == nil {
		h.forgotten = max(h.forgotten, end)
	}
	h.ended = max(h.ended, end)
	h.older.Delete(key, end)
}
