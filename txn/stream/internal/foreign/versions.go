package foreign

import "github.com/ottla-kafka/ottla/txn/stream/internal/machine"

// Versions has the highest version of each row of a:
//
//	key    the row's key
//	value  version (8) | if the row is deleted: the clock at that moment (8)
//
// The version of a deleted row is kept until all tasks are caught up at that time. No older response can come then.
type Versions struct {
	stageTask *machine.StageTask
	table     *machine.Table
	buf       []byte
}

// clockSkew is how far the clocks of the workers may differ, in milliseconds.
const clockSkew = 60_000

// VersionStore describes the store of Versions, without its names.
func VersionStore() machine.Store { return machine.Store{Kind: "versions", Due: dueInVersions} }

func dueInVersions(_, value []byte) (section int, time int64, ok bool) {
	if len(value) != 16 {
		return machine.NotDue, 0, len(value) == 8
	}
	return 0, number(value[8:]), true
}

// OpenVersions returns the Versions of a task.
func OpenVersions(st *machine.StageTask, n *machine.Node, s *machine.Store) *Versions {
	v := &Versions{stageTask: st, table: st.Table(s)}
	// Its clock observes no record, so event time makes no row due.
	st.Schedule(machine.Schedule{Node: n, Table: v.table, Clock: st.Clock(n), Delay: clockSkew, Timers: true,
		Silent: true, Fire: v.table.Delete})
	return v
}

// Accept reports whether a response is not stale, and remembers its version.
func (v *Versions) Accept(key []byte, m Message, time int64) bool {
	if old, _ := v.table.Get(key); old != nil && m.Version <= number(old) {
		return m.Version == number(old)
	}
	v.buf = machine.AppendNumbers(v.buf[:0], m.Version)
	if m.Kind == Deleted {
		v.buf = machine.AppendNumbers(v.buf, v.stageTask.Now())
	}
	v.table.Put(key, v.buf, time)
	return true
}
