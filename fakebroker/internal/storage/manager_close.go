package storage

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Close closes all logs, and leaves the log dirs as Apache Kafka does after a clean shutdown. brokerEpoch is -1 if the
// broker has none. A log dir with an error gets no clean shutdown file, so the next startup recovers it.
//
// Unless LoadLogs has succeeded, Close writes neither checkpoints nor that file. The checkpoints would lack the logs
// that are not loaded, and those logs may still need recovery.
func (m *Manager) Close(brokerEpoch int64, now time.Time) error {
	m.mu.Lock()
	was, loaded := m.closed, m.loaded
	m.closed = true
	m.mu.Unlock()
	if was {
		return nil
	}
	m.stopMoves()
	var all error
	clean := make([]bool, len(m.dirs))
	for i, d := range m.dirs {
		d.schedule.busy.acquire()
		defer d.schedule.busy.release()
		failed := m.dirFailed(d)
		err := m.closeLogs(d, now)
		if failed != nil {
			err = fmt.Errorf("log dir %s has failed: %w", d.path, failed) // once, not for each log
		}
		clean[i], all = err == nil, errors.Join(all, err)
	}
	m.cleaners.running.Wait() // their logs are closed
	defer m.unlock()
	if !loaded {
		return all
	}
	for i, d := range m.dirs {
		stale := m.checkpoint(d, true, true, true, true)
		if clean[i] && m.dirFailed(d) == nil {
			if stale == nil { // after a clean shutdown, startup trusts the checkpoints
				name := vfs.Join(d.path, checkpoint.CleanShutdownFile)
				stale = vfs.WriteFileAtomic(m.opts.FS, name, checkpoint.AppendCleanShutdown(nil, brokerEpoch), true)
			}
			all = errors.Join(all, stale)
		}
	}
	return all
}

// closeLogs closes the logs of a log dir together: see log_close.go.
func (m *Manager) closeLogs(d *logDir, now time.Time) error {
	progress := m.opts.OnClosing
	if progress == nil {
		progress = func() {}
	}
	logs := m.logsIn(d)
	all := make([]*closing, len(logs))
	forEachParallel(m.opts.FS, len(logs), func(i int) {
		all[i] = logs[i].beginClose(now)
		progress()
	})
	finishClose(m.opts.FS, d.path, all, progress)
	errs := make([]error, len(all)) // joined once: formatting an error that is nested once per log takes seconds
	for i, c := range all {
		errs[i] = c.err
	}
	return errors.Join(errs...)
}

// closers is how many logs of a disk are closed concurrently. File systems batch concurrent syncs.
const closers = 8

// forEachParallel calls f for 0 to n-1 and waits for all calls. In memory it calls them in order, so that a seeded run
// repeats.
func forEachParallel(fs vfs.FS, n int, f func(i int)) {
	var next atomic.Int64
	work := func() {
		for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
			f(int(i))
		}
	}
	var others sync.WaitGroup
	if vfs.OnDisk(fs) {
		for range min(closers, n) - 1 {
			others.Go(work) // ends when no call is left
		}
	}
	work()
	others.Wait()
}
