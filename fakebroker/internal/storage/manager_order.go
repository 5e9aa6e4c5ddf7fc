package storage

import (
	"iter"
	"maps"
	"slices"
	"sync"
)

// Most logs of a broker are idle. So adding or deleting a log does not sort all logs again, and the work of each second
// visits only the logs that were written.

// Logs returns the current logs, sorted by topic and partition.
func (m *Manager) Logs() iter.Seq[*Log] { return slices.Values(m.sorted()) }

func (m *Manager) sorted() []*Log {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.inOrder()
}

// put adds a log, or replaces one. mu is held.
func (m *Manager) put(l *Log) {
	m.logs[l.partition] = l
	m.added = append(m.added, l.partition)
	m.reorder()
	l.tickQueue = &m.tickQueue
	l.queueTick()
}

// reorder invalidates the sorted lists after a log was added or removed. The caller holds mu.
func (m *Manager) reorder() {
	m.order = nil
	for _, d := range m.dirs {
		d.order = nil
	}
}

// inOrder returns the logs sorted by topic and partition. It sorts only the new names and merges them in. The caller
// holds mu.
func (m *Manager) inOrder() []*Log {
	if m.order != nil {
		return m.order
	}
	old, added := m.names, m.added
	slices.SortFunc(added, comparePartitions)
	m.order = make([]*Log, 0, len(m.logs))
	m.names = make([]TopicPartition, 0, len(m.logs))
	m.added = nil
	for len(old)+len(added) > 0 {
		from := &old
		if len(old) == 0 || (len(added) > 0 && comparePartitions(added[0], old[0]) < 0) {
			from = &added
		}
		p := (*from)[0]
		*from = (*from)[1:]
		if l, n := m.logs[p], len(m.order); l != nil && (n == 0 || m.order[n-1] != l) {
			m.order, m.names = append(m.order, l), append(m.names, p)
		}
	}
	return m.order
}

// logsIn returns the logs of a log dir, by topic and partition.
func (m *Manager) logsIn(d *logDir) []*Log {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.dirs) == 1 {
		return m.inOrder()
	}
	if d.order == nil {
		d.order = make([]*Log, 0, d.count)
		for _, l := range m.inOrder() {
			if l.LogDir() == d.path {
				d.order = append(d.order, l)
			}
		}
	}
	return d.order
}

// tickQueue is the set of logs that were written, opened or reconfigured since the last tick.
type tickQueue struct {
	mu    sync.Mutex
	names map[TopicPartition]struct{} // not the logs: a deleted one must not stay in memory
}

// queueTick makes the next tick visit the log.
func (l *Log) queueTick() {
	if l.tickQueue == nil || l.queuedForTick.Load() || l.queuedForTick.Swap(true) {
		return
	}
	l.tickQueue.mu.Lock()
	defer l.tickQueue.mu.Unlock()
	if l.tickQueue.names == nil {
		l.tickQueue.names = make(map[TopicPartition]struct{})
	}
	l.tickQueue.names[l.partition] = struct{}{}
}

// takeTickQueue dequeues the logs of a log dir, sorted by topic and partition.
func (m *Manager) takeTickQueue(d *logDir) (logs []*Log) {
	m.tickQueue.mu.Lock()
	names := m.tickQueue.names
	m.tickQueue.names = nil
	m.tickQueue.mu.Unlock()
	if len(names) == 0 {
		return nil
	}
	for _, p := range slices.SortedFunc(maps.Keys(names), comparePartitions) {
		l, ok := m.Log(p)
		if !ok {
			continue
		}
		l.queuedForTick.Store(false)
		if len(m.dirs) == 1 || l.LogDir() == d.path {
			logs = append(logs, l)
		} else {
			l.queueTick() // for the tick of its own log dir
		}
	}
	return logs
}
