package machine

import (
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// Committed returns a copy of the value that a row had before the open transaction, or nil. It is for a store without
// a suffix, and for a State without a Disk.
func (s *State) Committed(store *Store, key []byte) []byte {
	i := slices.IndexFunc(s.Tables, func(t *Table) bool { return t.store == store })
	if i < 0 {
		return nil
	}
	rows := &s.Tables[i].rows
	r := rows.find(key)
	switch {
	case r == nil:
		return nil
	case !r.changed:
		return slices.Clone(r.value)
	}
	c := rows.changes[slices.IndexFunc(rows.changes, func(c change) bool { return c.row == r })]
	if !c.existed {
		return nil
	}
	return append([]byte{}, rows.undo[c.from:c.to]...)
}

// CommittedOn is State.Committed for the state of a task on a Disk. Any goroutine may call it.
func CommittedOn(disk Disk, store *Store, task int32, key []byte) ([]byte, error) {
	t := Table{TopicPartition: client.TopicPartition{Topic: store.Topic, Partition: task}}
	s := rows{state: &State{}}
	stored, err := disk.Get(append([]byte(t.prefix()+"r"), key...))
	s.state.fail(err)
	return s.fromDisk("", stored).value, s.state.err
}

// Holders returns the tasks that may have the row of a key, the likeliest first. After a repartition there is only one.
// Otherwise the producers of an input have chosen. stored is the key in the format of the store.
func (l *Layout) Holders(store *Store, key any, stored []byte) []int32 {
	partitions := l.Topics[store.Topic].Partitions
	for _, route := range l.Plan.Routes() {
		if route.Store != store || route.Feed.Writer == nil {
			continue
		}
		if routed, ok := route.Feed.Keys().Spell(key); ok {
			return []int32{hash.Partition(routed, partitions)}
		}
	}
	first, tasks := hash.Partition(stored, partitions), make([]int32, partitions)
	for i := range partitions {
		tasks[i] = (first + i) % partitions
	}
	return tasks
}
