package storage

import (
	"errors"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// A compacted segment replaces its source segments in these steps. The file names show the progress, and
// removeLeftovers continues from there after a crash:
//
//	step                                                  after a crash
//	write and sync  0.log.cleaned 0.index.cleaned ...     rolled back
//	rename          0.log.swap 0.index.swap ...           completed if all were renamed, else rolled back
//	remove          the old 0.log 5.log 9.log ...         completed
//	rename          0.log 0.index ...                     completed
//
// A full disk stops the first two steps and loses nothing. The others need hardly any space. If even that is missing,
// reads continue on the old segments' open files. The next compaction, retention, truncation or startup finishes the
// swap.

// swapState is a swap whose files are all renamed to .swap, but do not have their final names yet.
type swapState struct {
	old     []*segment
	by      *segment
	removed bool // the old segments' files are removed
}

// errSwapPending means that a full disk has interrupted a swap. finishSwap completes it later.
var errSwapPending = errors.New("storage: the compacted segment has no name yet")

// swap replaces the old segments with a compacted one. Its disk I/O blocks flushes, but not appends.
func (l *Log) swap(old []*segment, s *segment) error {
	l.flushLock.acquire()
	defer l.flushLock.release()
	p := l.view()
	if p.ended != nil {
		return p.ended
	}
	if _, err := p.replace(old, s); err != nil {
		return err
	}
	for _, o := range old {
		if err := o.holdIndex(); err != nil { // readers of an old segment must not use the new segment's index files
			return err
		}
	}
	if err := s.renameFrom(cleanedSuffix, swapSuffix); err != nil {
		return err
	}
	if err := l.fs.SyncDir(s.dir); err != nil {
		return l.fail("compaction", err)
	}
	l.pendingSwap = &swapState{old: old, by: s}
	if err := l.renameSwapped(l.pendingSwap); err != nil {
		if !errors.Is(err, errSwapPending) {
			l.pendingSwap = nil
		}
		return err
	}
	l.writeLock.acquire()
	defer l.writeLock.release()
	return l.publishSwap()
}

// isBeingReplaced reports whether s is a source of a pending swap. Its files may be gone, and its records are durable
// in the new segment. The caller holds flushLock.
func (l *Log) isBeingReplaced(s *segment) bool {
	return l.pendingSwap != nil && slices.Contains(l.pendingSwap.old, s)
}

// publishSwap publishes the compacted segment after its files have their final names. The caller holds flushLock and
// writeLock.
func (l *Log) publishSwap() error {
	x := l.pendingSwap
	l.pendingSwap = nil
	l.mu.Lock()
	defer l.mu.Unlock()
	_, err := l.replace(x.old, x.by) // the log may have rolled meanwhile
	return err
}

// finishSwap completes a swap that a full disk has interrupted. Call it before changing or removing the files of
// finished segments. The caller holds flushLock and writeLock.
func (l *Log) finishSwap() error {
	x := l.pendingSwap
	if x == nil {
		return nil
	}
	if err := l.renameSwapped(x); err != nil {
		return l.failWrite("compaction", err)
	}
	if err := l.publishSwap(); err != nil {
		return err
	}
	release(x.old)
	return nil
}

// renameSwapped removes the old files and gives the new ones their final names. It can be repeated. On a full disk it
// returns errSwapPending; any other error takes the log offline.
func (l *Log) renameSwapped(x *swapState) error {
	err := l.removeOld(x)
	if err == nil {
		err = x.by.renameFrom(swapSuffix, "")
	}
	if err == nil {
		err = l.fs.SyncDir(x.by.dir)
	}
	switch {
	case err == nil:
		return nil
	case vfs.IsFull(err):
		return errors.Join(errSwapPending, err)
	}
	return l.fail("compaction", err)
}

// removeOld removes the files of the old segments. It does so only once, because afterwards the new segment may have
// their names. The producer snapshot at the first base offset stays, for the new segment.
func (l *Log) removeOld(x *swapState) error {
	if x.removed {
		return nil
	}
	var paths []string
	for i, o := range x.old {
		paths = append(paths, o.files("")...)
		if i > 0 {
			paths = append(paths, o.file(snapshotSuffix))
		}
	}
	err := removeFiles(l.fs, paths...)
	x.removed = err == nil
	return err
}

// renameFrom changes the trailing suffix of a segment's files, the .log first.
func (s *segment) renameFrom(old, suffix string) error {
	for _, name := range s.files("") {
		if err := s.fs.Rename(name+old, name+suffix); err != nil && !errors.Is(err, vfs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// replace puts a segment in the place of others and returns its index.
func (p *published) replace(old []*segment, s *segment) (at int, err error) {
	at = slices.Index(p.segments, old[0])
	if at < 0 || at+len(old) >= len(p.segments) || !slices.Equal(p.segments[at:at+len(old)], old) {
		return 0, errVanished // retention deleted one of them first
	}
	p.segments = slices.Concat(p.segments[:at], []*segment{s}, p.segments[at+len(old):])
	return at, nil
}

// drop removes the files of an abandoned compaction, in the same order as removeLeftovers. If that fails, the next
// startup removes the rest.
func (c *compacted) drop() {
	_ = removeFiles(c.fs, append(c.files(swapSuffix), c.files(cleanedSuffix)...)...)
}
