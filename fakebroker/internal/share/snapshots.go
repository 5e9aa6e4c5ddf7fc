package share

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
)

// updatesPerSnapshot is how many updates may follow a snapshot.
func (m *Machine) updatesPerSnapshot() int {
	return int(m.env.Config.Int("share.coordinator.snapshot.update.records.per.snapshot"))
}

func (m *Machine) interval(name string) time.Duration {
	return m.env.Config.Millis(name)
}

const (
	pruneInterval = "share.coordinator.state.topic.prune.interval.ms"
	coldInterval  = "share.coordinator.cold.partition.snapshot.interval.ms"
)

// Loaded implements coordinator.Shard. It deletes the state of topics that no longer exist.
func (m *Machine) Loaded(now time.Time, out *coordinator.Result) {
	m.nextPrune, m.nextCold = now.Add(m.interval(pruneInterval)), now.Add(m.interval(coldInterval))
	for _, k := range m.sorted() {
		if m.env.Image.TopicByID(k.Topic) == nil {
			forget(k, out)
		}
	}
	out.Divisible = true
}

// Deadline implements coordinator.Shard. There is no deadline while the log is empty.
func (m *Machine) Deadline() time.Time {
	switch {
	case m.nextPrune.IsZero() || m.next == m.pruned:
		return time.Time{}
	case len(m.states) > 0 && m.nextCold.Before(m.nextPrune):
		return m.nextCold
	}
	return m.nextPrune
}

// Tick implements coordinator.Shard.
func (m *Machine) Tick(now time.Time, out *coordinator.Result) {
	if len(m.states) > 0 && !now.Before(m.nextCold) {
		m.nextCold = now.Add(m.interval(coldInterval))
		m.snapshotCold(now, out)
		return
	}
	m.nextPrune = now.Add(m.interval(pruneInterval))
	m.prune(m.oldestSnapshot(), out)
}

func (m *Machine) prune(before int64, out *coordinator.Result) {
	if before > m.pruned {
		m.pruned = before
		out.Committed = append(out.Committed, func() { m.o.Prune(before) })
	}
}

// Reclaim asks a Machine to prune its log now, because memory is scarce.
type Reclaim struct{}

// reclaim prunes up to the oldest snapshot, which needs no write. If that is done and the log still has several records
// for each share partition, it replaces them all by new snapshots.
func (m *Machine) reclaim(now time.Time, out *coordinator.Result) {
	oldest := m.oldestSnapshot()
	if oldest > m.pruned || m.next-oldest <= 4*int64(len(m.states)) {
		m.prune(oldest, out)
		return
	}
	for _, k := range m.sorted() {
		m.snapshotAgain(now, k, out)
	}
	out.Divisible = true
	m.prune(m.next, out)
}

// snapshotAgain writes the unchanged state of a share partition.
func (m *Machine) snapshotAgain(now time.Time, k Key, out *coordinator.Result) {
	s := *m.states[k]
	s.snapshotEpoch++
	s.written = now.UnixMilli()
	snapshot(k, &s, out)
}

// snapshotCold writes new snapshots of share partitions whose last one is old, so that the log can be pruned. It does
// nothing if every last snapshot came from here, because the log is then not growing.
func (m *Machine) snapshotCold(now time.Time, out *coordinator.Result) {
	cold := 0
	for _, s := range m.states {
		if s.created != s.written {
			cold++
		}
	}
	if cold == len(m.states) {
		return
	}
	for _, k := range m.sorted() {
		if now.UnixMilli()-m.states[k].written >= m.interval(coldInterval).Milliseconds() {
			m.snapshotAgain(now, k, out)
		}
	}
	out.Divisible = true
}

// oldestSnapshot returns the offset of the oldest snapshot in use.
func (m *Machine) oldestSnapshot() int64 {
	oldest := m.next
	for _, s := range m.states {
		oldest = min(oldest, s.snapshot)
	}
	return oldest
}
