package storage

import (
	"context"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/throttle"
)

// minCleanerBackoffMs keeps log.cleaner.backoff.ms=0 from busy waiting.
const minCleanerBackoffMs = 100

// cleaners are the goroutines of a Manager that compact logs: log.cleaner.threads at most for each log dir, so that a slow disk
// does not keep the logs on others dirty.
type cleaners struct {
	throttle throttle.Cleaner
	running  sync.WaitGroup // Close waits for it
	busy     map[*Log]bool  // logs that are being compacted; guarded by Manager.mu
}

func (o *ManagerOptions) cleaner() CleanerConfig {
	if o.Cleaner == nil {
		return DefaultCleanerConfig()
	}
	return o.Cleaner()
}

// CleanerConfig returns the current configs of the log cleaner, for Log.Compact.
func (m *Manager) CleanerConfig() CleanerConfig { return m.opts.cleaner() }

// startCleaners starts to compact the logs of a log dir that are dirty enough. The caller holds d.schedule.busy.
func (m *Manager) startCleaners(d *logDir, now time.Time) {
	c := m.opts.cleaner()
	m.cleaners.throttle.Set(c.MaxBytesPerSecond)
	for l := m.claimDirtiest(d, c.Threads, now); l != nil; l = m.claimDirtiest(d, c.Threads, now) {
		// The goroutine ends when no log is dirty enough. Manager.Close stops it by closing the logs, and waits for it.
		m.cleaners.running.Go(func() { m.cleanLogs(d, l, c, now) })
	}
}

// cleanLogs compacts a log, then the dirtiest others of its log dir.
func (m *Manager) cleanLogs(d *logDir, l *Log, c CleanerConfig, now time.Time) {
	began := time.Now()
	for l != nil {
		at := now.Add(time.Since(began))
		_, err := l.clean(context.Background(), c, &m.cleaners.throttle, at)
		m.mu.Lock()
		delete(m.cleaners.busy, l)
		d.cleaning--
		m.mu.Unlock()
		if err != nil {
			return // the error is logged already; the next Tick retries
		}
		l = m.claimDirtiest(d, c.Threads, at)
	}
}

// claimDirtiest picks the log with the highest dirty ratio among those that are due, and marks it busy. It returns nil
// if there is none, or if all cleaner threads are busy.
func (m *Manager) claimDirtiest(d *logDir, threads int, now time.Time) *Log {
	var dirtiest *Log
	most := -1.0
	for _, l := range m.logsIn(d) {
		cfg := l.config.Load()
		compactable := cfg.CleanupCompact && !l.uncleanable.Load()
		if !compactable || m.isBusy(l) || !l.mayNeedCleanup(now) {
			continue
		}
		if x, err := l.measureDirty(now); err == nil && x.due(cfg) && x.ratio() > most {
			dirtiest, most = l, x.ratio()
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	noFreeThread := m.closed || d.cleaning >= threads
	if dirtiest == nil || noFreeThread || m.cleaners.busy[dirtiest] {
		return nil
	}
	m.cleaners.busy[dirtiest] = true
	d.cleaning++
	return dirtiest
}

func (m *Manager) isBusy(l *Log) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cleaners.busy[l]
}
