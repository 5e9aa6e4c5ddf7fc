package machine

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
)

// State is a copy of the tables of one task. One goroutine uses it at a time.
//
// On a Disk, the keys of a table begin with its changelog's name, a zero byte and the partition (4). Then follows
//
//	'p'          see extent.encode and agedMark
//	'r' key      a row: time (8), value
//	'x' key      a key of the index: zero (8)
type State struct {
	Tables []*Table // those whose changelog has the task's partition

	layout       *Layout
	disk         Disk // nil keeps all rows in memory
	puts         int64
	pendingBytes int64
	err          error
}

// extent says which part of a changelog a Table holds.
type extent struct {
	topicID  wire.UUID
	position int64 // all committed records below this offset are applied
	// syncedAt is when the copy was empty or complete. Tombstones that it lacks exist for delete.retention.ms from then.
	syncedAt     int64
	newest       int64 // see Table.Newest
	count, bytes int64
}

const extentVersion = 1

func (c extent) encode() []byte {
	b := append([]byte{extentVersion}, c.topicID[:]...)
	return AppendNumbers(b, c.position, c.syncedAt, c.newest, c.count, c.bytes)
}

func decodeExtent(b []byte) (c extent, ok bool) {
	if len(b) != 1+16+5*8 || b[0] != extentVersion {
		return c, false
	}
	c.topicID, b = wire.UUID(b[1:17]), b[17:]
	for i, n := range [...]*int64{&c.position, &c.syncedAt, &c.newest, &c.count, &c.bytes} {
		*n = int64(binary.BigEndian.Uint64(b[8*i:]))
	}
	return c, true
}

// NewState returns the state of a task: empty, or what disk has of it. Call Stale before you continue a table.
func NewState(l *Layout, task int32, disk Disk, now int64) *State {
	s := &State{layout: l, disk: disk}
	for _, store := range l.Plan.Stores {
		if task >= l.Topics[store.Topic].Partitions {
			continue
		}
		t := &Table{TopicPartition: client.TopicPartition{Topic: store.Topic, Partition: task}, store: store, local: []byte{}}
		t.rows = rows{state: s, prefix: t.prefix() + "r", eager: disk == nil && store.Scanned && store.Numbered}
		t.index.rows = rows{state: s, prefix: t.prefix() + "x", eager: disk == nil}
		if !store.Scanned {
			t.rows.byKey = map[string]*row{}
		}
		t.index.forgetFloors()
		s.Tables = append(s.Tables, t)
		if !s.load(t) {
			s.Clear(t, now)
		}
	}
	return s
}

// prefix returns how the table's keys begin on a Disk.
func (t *Table) prefix() string { return prefixOnDisk(t.TopicPartition) }

// load reads the extent of a table from the disk. It returns false if there is none that this program can continue.
func (s *State) load(t *Table) (ok bool) {
	if s.disk != nil {
		stored, err := s.disk.Get([]byte(t.prefix() + "p"))
		s.fail(err)
		stored, marked := bytes.CutSuffix(stored, []byte(t.store.extentMark()))
		t.extent, ok = decodeExtent(stored)
		ok = ok && marked
		t.saved = t.extent
	}
	return ok
}

// Stale says why a table cannot be continued from its position, or returns "".
func (s *State) Stale(t *Table, now int64) string { return t.stale(s.layout.Topics[t.Topic], now) }

// stale implements State.Stale. topic is the changelog as it is now.
func (c extent) stale(topic Topic, now int64) string {
	if c.position == 0 && c.count == 0 { // an empty copy has no row that the changelog has lost
		return ""
	}
	switch {
	case c.topicID != topic.ID:
		return "the changelog was deleted and created again"
	case now-c.syncedAt > topic.DeleteRetention:
		return "it is older than delete.retention.ms, so it may have missed tombstones"
	}
	return ""
}

// Clear empties a table. No transaction may be open.
func (s *State) Clear(t *Table, now int64) {
	t.rows.empty()
	t.index.rows.empty()
	t.index.forgetFloors()
	t.extent = extent{topicID: s.layout.Topics[t.Topic].ID, syncedAt: now, newest: -1}
	t.saved = t.extent
	for c := CopyOn(s.disk, t.TopicPartition); s.disk != nil && s.err == nil; {
		done, err := c.DeleteSome()
		s.fail(err)
		if done {
			return
		}
	}
}

// Position returns the offset of the first record of the changelog that the table lacks.
func (t *Table) Position() int64 { return t.position }

// Reached records that the table has all committed records below an offset.
func (t *Table) Reached(offset int64) { t.position = max(t.position, offset) }

// syncEvery is how often a copy that does not change is written again, in milliseconds.
const syncEvery = 10 * 60 * 1000

// Synced records that the table had all records of its changelog at a time.
func (t *Table) Synced(at int64) {
	if t.position != t.saved.position || at-t.syncedAt >= syncEvery {
		t.syncedAt = max(t.syncedAt, at)
	}
}

// PendingBytes returns about how many bytes of rows are in memory only until Commit or RollBack. It is 0 without a
// disk.
func (s *State) PendingBytes() int64 {
	if s.disk == nil {
		return 0
	}
	return s.pendingBytes
}

// Commit keeps the changes of all tables.
func (s *State) Commit() error {
	s.pendingBytes = 0
	var batch map[string][]byte
	if s.disk != nil {
		batch = map[string][]byte{}
	}
	for _, t := range s.Tables {
		if s.disk != nil && (t.extent != t.saved || len(t.rows.changes) > 0) {
			batch[t.prefix()+"p"] = append(t.extent.encode(), t.store.extentMark()...)
		}
		t.rows.commit(batch)
		t.index.rows.commit(batch)
		t.saved = t.extent
	}
	if len(batch) > 0 && s.err == nil {
		s.fail(s.disk.Apply(batch))
	}
	return s.err
}

// RollBack undoes all changes since Commit.
func (s *State) RollBack() {
	s.pendingBytes = 0
	for _, t := range s.Tables {
		t.rows.rollBack()
		t.index.rows.rollBack()
		t.index.forgetFloors()
		t.extent = t.saved
	}
}

// Size returns the number of committed rows, and the bytes of their keys and values.
func (s *State) Size() (rows, bytes int64) {
	for _, t := range s.Tables {
		rows, bytes = rows+t.saved.count, bytes+t.saved.bytes
	}
	return rows, bytes
}

// Err returns the first error of the disk. After one, rows may seem to be missing, and the State is of no more use.
func (s *State) Err() error { return s.err }

// fail keeps the first error of the disk, for Err.
func (s *State) fail(err error) {
	if s.err == nil && err != nil {
		s.err = fmt.Errorf("the store on disk has failed: %w", err)
	}
}
