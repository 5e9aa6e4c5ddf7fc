package driver

import (
	"iter"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// checkpointIfDue writes a snapshot of the image after metadata.log.max.record.bytes.between.snapshots of new records,
// or after metadata.log.max.snapshot.interval.ms (0 means never) if there are any. Requests wait meanwhile; even a
// million partitions take only a moment.
func (d *Driver) checkpointIfDue(now time.Time) {
	if d.written == 0 || d.broken != nil {
		return
	}
	limit := d.o.Config.Int("metadata.log.max.record.bytes.between.snapshots")
	due := d.checkpointDue()
	if d.written < limit && (due.IsZero() || now.Before(due)) {
		return
	}
	if err := d.checkpoint(now); err != nil {
		// The log still has everything, so retry after the next interval, not on every record.
		d.o.Logger.Error("metadata checkpoint failed", "err", err)
		d.checkpointed(now)
	}
}

// Reclaim frees memory, whatever metadata.max.retention.bytes says. It replaces a log of at least so many bytes by a
// snapshot, and removes the older snapshots. It does not wait for that.
func (d *Driver) Reclaim(logBytes int64) {
	_ = d.post(func() { // fails only after Close
		if d.broken != nil {
			return
		}
		if err := d.reclaim(time.Now(), logBytes); err != nil {
			d.o.Logger.Debug("the metadata log was not shortened", "err", err)
		}
	})
}

func (d *Driver) reclaim(now time.Time, logBytes int64) error {
	large := d.log.Size() >= logBytes
	if large {
		if err := d.log.Roll(now); err != nil {
			return err
		}
	}
	if large && d.written > 0 {
		if err := d.checkpoint(now); err != nil {
			return err
		}
	}
	return d.quorum.DropHistory(now)
}

func (d *Driver) checkpoint(now time.Time) error {
	offset, epoch := d.img.Offset()
	next, stop := iter.Pull(d.img.Records())
	defer stop()
	var buf []byte
	err := d.quorum.WriteCheckpoint(now, raft.CheckpointID{Offset: offset + 1, Epoch: epoch}, d.lastTimestamp, func() ([]byte, bool, error) {
		rec, ok := next()
		if !ok {
			return nil, false, nil
		}
		var err error
		buf, err = rec.AppendValue(buf[:0])
		return buf, true, err
	})
	if err == nil {
		d.checkpointed(now)
	}
	return err
}

func (d *Driver) checkpointed(now time.Time) { d.written, d.checkpointAt = 0, now }

// checkpointDue returns when the next snapshot is due by time, or zero for never.
func (d *Driver) checkpointDue() time.Time {
	interval := ms(d.o.Config.Int("metadata.log.max.snapshot.interval.ms"))
	if interval <= 0 || d.written == 0 {
		return time.Time{}
	}
	return d.checkpointAt.Add(interval)
}

// noOpDue returns when the active controller must write a NoOpRecord, or zero for never. It writes them only if
// metadata.max.idle.interval.ms is set explicitly.
func (d *Driver) noOpDue() time.Time {
	if d.lead == nil {
		return time.Time{}
	}
	if _, set := d.o.Config.Static()["metadata.max.idle.interval.ms"]; !set {
		return time.Time{}
	}
	interval := ms(d.o.Config.Int("metadata.max.idle.interval.ms"))
	if interval <= 0 {
		return time.Time{}
	}
	return d.idleSince.Add(interval)
}

// deferredDue returns when to retry the writes that a startup on a full disk has deferred, or zero for never.
func (d *Driver) deferredDue() time.Time {
	if d.deferredAt.IsZero() {
		return time.Time{}
	}
	return d.deferredAt.Add(time.Second)
}

// retryDeferred retries those writes when due. Any other disk error stops the quorum, which the next append reports.
func (d *Driver) retryDeferred(now time.Time) {
	if t := d.deferredDue(); t.IsZero() || now.Before(t) {
		return
	}
	d.deferredAt = now
	if err := d.quorum.WriteDeferred(now); !vfs.IsFull(err) {
		d.deferredAt = time.Time{}
	}
}

// deadline is when tick has something to do; zero for never.
func (d *Driver) deadline() (next time.Time) {
	if d.broken != nil {
		return next
	}
	for _, t := range []time.Time{d.checkpointDue(), d.noOpDue(), d.deferredDue(), d.beginAt, d.machine.Deadline()} {
		next = wait.Earlier(next, t)
	}
	return next
}

func (d *Driver) tick(now time.Time) {
	d.retryDeferred(now)
	if t := d.noOpDue(); !t.IsZero() && !now.Before(t) && d.broken == nil {
		d.idleSince = now
		if err := d.write(now, []image.Record{{Record: &logrecord.NoOpRecord{}}}); err != nil {
			d.o.Logger.Debug("no NoOp record was written", "err", err)
		}
	}
	d.follow(now)
	d.work(now)
}
