package replicas

import "time"

// upkeepMax is the longest sleep of runUpkeep, so that it notices a jump of the clock.
const upkeepMax = time.Minute

// runUpkeep runs the periodic work of one log dir until the tasks stop: retention, flushes, checkpoints and file
// deletion. It may block on the disk for long, and no request waits for it.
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
				_ = m.member.Metadata.Do(m.retryPendingLogs) // after an error, the next round tries again
			}
		}
		wait := upkeepMax
		if due := m.storage.Deadline(dir); !due.IsZero() {
			wait = min(wait, max(0, time.Until(due)))
		}
		timer.Reset(wait)
	}
}

// WakeUpkeep makes the goroutine of each log dir check its deadline again. It never blocks.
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
