package storage

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// A clean shutdown leaves each directory as Apache Kafka does: with all index files, a producer snapshot at the log end
// and the leader epochs. Syncing these small files one by one is slow, so logs are closed together:
//
//	each log    sync the batches; write the other files, replacements as NAME.tmp
//	all         sync these files
//	each log    rename NAME.tmp to NAME
//	all         sync the directories; then advance the recovery points
//
// A crash in between leaves the old recovery points and no clean shutdown file, so the next startup runs recovery.

// closing is a closed log, with the steps that remain until its directory is durable.
type closing struct {
	log      *Log
	files    []string // written, not synced
	replaced []string // names whose new content is in NAME.tmp
	syncDir  bool     // the log's directory must be synced
	newID    bool     // its parent must be synced, too
	err      error    // the batches may still be durable; the next startup recovers the rest
}

// Close flushes the log and leaves its directory as after a clean shutdown. The log cannot be used afterwards.
func (l *Log) Close(now time.Time) error {
	c := l.beginClose(now)
	finishClose(l.fs, l.LogDir(), []*closing{c}, func() {})
	return c.err
}

// beginClose makes the log unusable, syncs its batches and writes its other files.
func (l *Log) beginClose(now time.Time) *closing {
	c := &closing{log: l}
	if s := l.unopened.Load(); s != nil && s.opts.Clean && l.finishUnopened(errClosed(l.partition)) {
		return c
	}
	l.ensureOpen()
	c.err = l.withAllLocks(func() error {
		defer l.finish(errClosed(l.partition))
		var full error
		if err := unlessFull(l.prepareStop(now), &full); err != nil {
			return err
		}
		if err := c.write(); err != nil {
			return err
		}
		return full
	})
	l.finish(errClosed(l.partition))
	l.releaseFiles()
	return c
}

// write brings the files up to date. On a full disk it still syncs all batches. The caller holds all locks.
func (c *closing) write() error {
	l := c.log
	needsTrim := l.active().reserved || l.active().torn
	var full error
	if err := unlessFull(l.active().releaseUnused(), &full); err != nil {
		return l.failWrite("close", err)
	}
	p := l.view()
	for i := p.firstUnflushed(); i < len(p.segments); i++ {
		s := p.segments[i]
		if l.isBeingReplaced(s) {
			continue
		}
		if x := s.idx.Load(); x != nil && x.lacksTxns() {
			if _, err := l.verifiedTxns(&p, i); err != nil {
				return l.readFailed("close", err)
			}
		}
		written := p.recoveryPoint < p.segmentEnd(i) || s.needsSync.Load() || needsTrim
		if err := unlessFull(c.writeSegment(s, written, p.recoveryPoint), &full); err != nil {
			return l.failWrite("close", err)
		}
	}
	c.files = append(c.files, l.takeUnsyncedSnapshots()...)
	if err := unlessFull(c.writeEpochs(), &full); err != nil {
		return l.failWrite("close", err)
	}
	if err := unlessFull(c.writeTopicID(), &full); err != nil {
		return l.failWrite("close", err)
	}
	c.syncDir, c.newID = true, l.unsyncedID || l.topicID.IsZero()
	return l.failWrite("close", full)
}

func (c *closing) writeSegment(s *segment, written bool, recoveryPoint int64) error {
	if written {
		if err := s.log.file.Sync(); err != nil {
			return err
		}
	}
	x := s.idx.Load()
	if x == nil { // an index that was never loaded has not changed
		return nil
	}
	offsets, times, txns := x.columns()
	note := func(suffix string, changed bool) {
		if changed {
			c.files = append(c.files, s.file(suffix))
		}
	}
	note(indexSuffix, needsSync(&offsets, written))
	note(timeIndexSuffix, needsSync(&times, written))
	note(txnIndexSuffix, txns.len() > 0 && needsSync(&txns, written))
	// Recovery trusts the aborted transactions below the recovery point, so their file must never be half replaced.
	return x.save(txns.len() > 0 && txns.filed < 0 && s.base < recoveryPoint)
}

// needsSync reports whether the index file needs a sync after it is saved. If the segment was written to, entries may
// have been saved earlier without a sync.
func needsSync[E comparable](c *column[E], written bool) bool {
	return c.filed != c.len() || c.hasExcess || (written && c.len() > 0)
}

func (c *closing) writeEpochs() error {
	l := c.log
	if !l.epochsFile.outdated() {
		return nil
	}
	return c.replace(checkpoint.LeaderEpochFile, checkpoint.AppendEpochs(nil, l.epochs.Entries))
}

func (c *closing) writeTopicID() error {
	l := c.log
	if !l.unsyncedID || l.topicID.IsZero() {
		return nil
	}
	name, want := vfs.Join(l.dir, checkpoint.PartitionMetadataFile), checkpoint.AppendPartitionMetadata(nil, l.topicID)
	if have, err := vfs.ReadFile(l.fs, name); err == nil && bytes.Equal(have, want) {
		c.files = append(c.files, name)
		return nil
	}
	return c.replace(checkpoint.PartitionMetadataFile, want)
}

func (c *closing) replace(file string, content []byte) error {
	name := vfs.Join(c.log.dir, file)
	if err := vfs.WriteFile(c.log.fs, name+".tmp", content); err != nil {
		_ = c.log.fs.Remove(name + ".tmp") // if this fails, the next startup removes it
		return err
	}
	c.files, c.replaced = append(c.files, name+".tmp"), append(c.replaced, name)
	return nil
}

// syncAllFrom is the number of logs from which one sync of the whole file system is cheaper, although it includes other
// programs' data.
const syncAllFrom = 16

// finishClose makes the directories of closed logs durable. All are in logDir. It calls progress after each step.
func finishClose(fs vfs.FS, logDir string, all []*closing, progress func()) {
	all = slices.DeleteFunc(slices.Clone(all), func(c *closing) bool { return !c.syncDir })
	each := func(step func(c *closing) error) {
		forEachParallel(fs, len(all), func(i int) {
			if c := all[i]; c.syncDir {
				c.failed(step(c))
				progress()
			}
		})
	}
	sync := func(one func(c *closing) error) (together bool) {
		err := errors.ErrUnsupported
		if len(all) >= syncAllFrom {
			err = vfs.SyncAll(fs, logDir)
		}
		if errors.Is(err, errors.ErrUnsupported) {
			each(one)
			return false
		}
		each(func(*closing) error { return err })
		return true
	}
	sync((*closing).syncFiles)
	each((*closing).rename)
	together := sync(func(c *closing) error { return fs.SyncDir(c.log.dir) })
	var err error
	if !together && slices.ContainsFunc(all, func(c *closing) bool { return c.newID }) {
		err = fs.SyncDir(logDir)
	}
	for _, c := range all {
		c.failed(err)
		if c.err == nil {
			c.log.mu.Lock()
			c.log.recoveryPoint = c.log.end
			c.log.mu.Unlock()
		}
	}
}

// failed records the error of a step. The remaining steps run only if the disk is full, because the segments' directory
// entries must still become durable.
func (c *closing) failed(err error) {
	if err == nil {
		return
	}
	l := c.log
	c.syncDir = vfs.IsFull(err)
	c.err = errors.Join(c.err, l.failWrite("close", err))
	if !c.syncDir && !vfs.IsOutOfFiles(err) && l.failed != nil { // the log is closed already, so failWrite has not reported it
		l.failed(l.LogDir(), err)
	}
}

func (c *closing) syncFiles() error {
	for _, name := range c.files {
		if err := vfs.SyncFile(c.log.fs, name); err != nil {
			c.replaced = nil
			return err
		}
	}
	return nil
}

func (c *closing) rename() error {
	for _, name := range c.replaced {
		if err := c.log.fs.Rename(name+".tmp", name); err != nil {
			return err
		}
	}
	return nil
}
