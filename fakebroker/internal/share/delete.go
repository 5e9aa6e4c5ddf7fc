package share

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Delete removes the state of a share partition, if there is one. The response is an Outcome.
type Delete struct{ Key Key }

func (m *Machine) delete(r Delete, out *coordinator.Result) Outcome {
	if o := m.checkPartition(r.Key); o.Code != errcode.None {
		return o
	}
	if m.states[r.Key] != nil {
		forget(r.Key, out)
	}
	return Outcome{}
}

func forget(k Key, out *coordinator.Result) {
	out.Tombstone(&logrecord.ShareSnapshotKey{GroupId: k.Group, TopicId: k.Topic, Partition: k.Partition})
}

// setEnvironment installs a new Environment and writes tombstones for deleted topics.
func (m *Machine) setEnvironment(e Environment, out *coordinator.Result) {
	m.env = e
	m.env.Deleted = nil
	if len(e.Deleted) == 0 {
		return
	}
	for _, k := range m.sorted() {
		if slices.Contains(e.Deleted, k.Topic) {
			forget(k, out)
		}
	}
	out.Divisible = true
}

// sorted returns all keys in a fixed order.
func (m *Machine) sorted() []Key {
	return slices.SortedFunc(maps.Keys(m.states), func(a, b Key) int {
		return cmp.Or(strings.Compare(a.Group, b.Group), slices.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
	})
}
