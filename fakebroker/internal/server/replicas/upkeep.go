package replicas

import "time"

// upkeepMax bounds how long upkeep sleeps: a clock that jumps is noticed by then.
const upkeepMax = time.Minute

// runUpkeep runs the storage manager's periodic work (retention, flushes, checkpoints, removal of files) for one log dir on a
// goroutine of its own, from Open to Close. It may work on the disk for long; nobody waits for it.
func (m *Manager) runUpkeep(dir int, kick <-chan struct{}) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-m.tasks.Stopping():
			return
		case <-kick:
		case <-timer.C:
			m.storage.TickDir(dir, time.Now())
			if m.pendingLogs.count.Load() > 0 {
				_ = m.member.Metadata.Do(m.retryPendingLogs) // else the next time
			}
		}
		wait := upkeepMax
		if due := m.storage.Deadline(dir); !due.IsZero() {
			wait = min(wait, max(0, time.Until(due)))
		}
		timer.Reset(wait)
	}
}

// WakeUpkeep has the deadlines looked at again; it never blocks.
func (m *Manager) WakeUpkeep() {
	for _, kick := range m.upkeep {
		select {
		case kick <- struct{}{}:
		default:
		}
	}
}

// StartUpkeep starts the periodic work of each log dir. It runs until the tasks stop.
func (m *Manager) StartUpkeep() {
	for i := range m.opts.Dirs {
		kick := make(chan struct{}, 1)
		m.upkeep = append(m.upkeep, kick)
		m.tasks.Go(func() { m.runUpkeep(i, kick) })
	}
}
