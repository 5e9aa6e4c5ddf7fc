package storage

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Reclaim frees the memory of dead records: those that retention, DeleteRecords or compaction may remove. Tick works
// on finished segments and at intervals. Reclaim works at once, on single batches, and in the active segment too. So
// it needs no further write. Call it only under pressure, because consumers can see that the records go early.
//
// Errors need no handling. They are logged, or the log was closed or truncated meanwhile.
func (m *Manager) Reclaim(ctx context.Context, pressure vfs.Pressure, now time.Time) {
	r := reclaimer{ctx: ctx, pressure: pressure, cleaner: m.opts.cleaner(), now: now, shown: m.opts.shown(now)}
	var heads []*Log
	for l := range m.Logs() {
		if ctx.Err() != nil || l.Size() == 0 {
			continue
		}
		if err := r.expire(l); err == nil && r.prepareTrim(l) {
			heads = append(heads, l)
		}
	}
	// A trimmed segment lacks batches that the producer state needs. With these checkpoints, recovery begins after it.
	if SyncLogStarts(heads...) == nil {
		for _, l := range heads {
			r.trim(l)
		}
	}
	for l := range m.Logs() {
		compacts := r.cleaner.Threads > 0 && l.config.Load().CleanupCompact && !l.uncleanable.Load()
		for more := compacts && l.Size() > 0; more && ctx.Err() == nil; {
			more = r.compact(l)
		}
	}
}

// A reclaimer is one call of Reclaim.
type reclaimer struct {
	ctx        context.Context
	pressure   vfs.Pressure
	cleaner    CleanerConfig
	now, shown time.Time // shown is on the broker's wall clock
}

// expire applies retention. It raises the log start offset to the first batch that retention must keep.
func (r *reclaimer) expire(l *Log) error {
	if _, err := l.DeleteOldSegments(r.shown); err != nil {
		return err
	}
	cfg, v := l.config.Load(), l.view()
	if !cfg.CleanupDelete {
		return nil
	}
	left, err := v.bytesBetween(v.start, v.end)
	if err != nil {
		return err
	}
	start, err := v.skipWhile(v.start, v.highWatermark, func(h *record.BatchHeader) bool {
		left -= int64(h.Size())
		old := cfg.RetentionMs >= 0 && h.MaxTimestamp >= 0 && millis(r.shown)-h.MaxTimestamp > cfg.RetentionMs
		return old || (cfg.RetentionBytes >= 0 && left >= cfg.RetentionBytes)
	})
	if err != nil || start == v.start {
		return err
	}
	return l.write(func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.segments[0] == v.segments[0] { // a truncation may have come between
			l.raiseStart(min(start, l.highWatermark))
		}
		return nil
	})
}

// prepareTrim reports whether the first segment has enough dead batches for trim. It finishes and flushes the segment.
func (r *reclaimer) prepareTrim(l *Log) bool {
	v := l.view()
	dead, err := v.bytesBetween(v.segments[0].base, v.start)
	if err != nil || dead == 0 {
		return false
	}
	if !r.worth(dead, v.size(0)) || (v.start < v.segmentEnd(0) && mostlyShared(v.segments[:1])) {
		return false
	}
	if len(v.segments) == 1 && l.Roll(r.shown) != nil {
		return false
	}
	deleted, err := l.DeleteOldSegments(r.shown)
	return err == nil && deleted == 0 && l.Flush(r.now) == nil
}

// trim rewrites the first segment without the batches below the log start offset.
func (r *reclaimer) trim(l *Log) {
	l.cleanLock.acquire()
	defer l.cleanLock.release()
	err := l.exclusive(l.finishSwap)
	v := l.view()
	if err != nil || len(v.segments) < 2 || v.recoveryPoint < v.segments[1].base {
		return
	}
	p := newPass(r.ctx, l, dirtyRange{upTo: v.segments[1].base}, r.cleaner, nil, r.now)
	p.trims, p.aborts = true, true
	if err := p.replace(v.segments[:1], v.segments[1].base); err != nil {
		_ = l.cleanFailed(err)
	}
}

// compact runs one pass if it is worth its cost. The pass reaches the last stable offset, or the first batch that is
// younger than min.compaction.lag.ms. more is true if it had to stop earlier.
func (r *reclaimer) compact(l *Log) (more bool) {
	l.ensureOpen()
	l.cleanLock.acquire()
	defer l.cleanLock.release()
	if l.exclusive(l.finishSwap) != nil {
		return false
	}
	v, lag := l.view(), l.config.Load().MinCompactionLagMs
	d := dirtyRange{from: v.firstDirty(), stop: v.lastStable()}
	var err error
	if lag > 0 {
		d.stop, err = v.skipWhile(d.from, d.stop, func(h *record.BatchHeader) bool {
			return h.MaxTimestamp <= millis(r.now)-lag
		})
	}
	if err != nil || d.stop <= v.start || d.stop < d.from {
		return false
	}
	last := v.find(d.stop - 1)
	d.upTo = v.segmentEnd(last)
	dirty, errDirty := v.bytesBetween(d.from, d.stop)
	all, errAll := v.bytesBetween(v.segments[0].base, d.upTo)
	leftovers := r.pressure == vfs.Full && l.cleanAgain <= millis(r.now)
	due := leftovers || (dirty > 0 && r.worth(dirty, all))
	if errors.Join(errDirty, errAll) != nil || !due || mostlyShared(v.segments[:last+1]) {
		return false
	}
	if last == len(v.segments)-1 && l.Roll(r.shown) != nil {
		return false
	}
	v = l.view() // the segment may have grown before it was rolled
	d.upTo = v.segmentEnd(v.find(d.stop - 1))
	more, _ = newPass(r.ctx, l, d, r.cleaner, nil, r.now).complete()
	return more
}

// worth reports whether a number of bytes that may be dead justifies a rewrite of all.
func (r *reclaimer) worth(dead, all int64) bool { return r.pressure == vfs.Full || dead >= all/8 }

// mostlyShared reports whether a fork shares most of these segments with its origin. The limit does not count shared
// bytes, so a rewrite could take more than it frees.
func mostlyShared(segments []*segment) bool {
	var shared, all int64
	for _, s := range segments {
		info, _ := s.fs.Stat(s.file(logSuffix)) // the rewrite reports errors
		shared += info.Shared
		all += info.Size
	}
	return shared > all/2
}

// bytesBetween returns the size of the batches that end after the offset from, and not after to.
func (p *published) bytesBetween(from, to int64) (int64, error) {
	first, errFirst := p.bytesBelow(from)
	last, errLast := p.bytesBelow(to)
	return last - first, errors.Join(errFirst, errLast)
}

func (p *published) bytesBelow(offset int64) (n int64, err error) {
	at := p.find(offset)
	for i := range at {
		n += p.size(i)
	}
	s := p.segments[at]
	if !s.log.acquire() {
		return 0, errVanished
	}
	defer s.log.release()
	pos, err := s.position(offset, p.size(at), new(record.BatchHeader))
	if err == io.EOF {
		return n + p.size(at), nil
	}
	return n + pos, err
}

// skipWhile passes the batches between two offsets to skip, until it returns false. It returns the offset after the
// last skipped batch, or from.
func (p *published) skipWhile(from, to int64, skip func(*record.BatchHeader) bool) (next int64, err error) {
	var h record.BatchHeader
	next, err = from, io.EOF
	for i := p.find(from); i < len(p.segments) && err == io.EOF; i++ {
		s := p.segments[i]
		if !s.log.acquire() {
			return next, errVanished
		}
		var pos int64
		pos, err = s.position(max(from, s.base), p.size(i), &h)
		c := newCursor(s.log.file, pos, p.size(i))
		for ; err == nil && h.NextOffset() <= to && skip(&h); err = c.peek(&h) {
			next = h.NextOffset()
			c.skip(&h)
		}
		c.release()
		s.log.release()
	}
	if err == io.EOF {
		return next, nil
	}
	return next, err
}
