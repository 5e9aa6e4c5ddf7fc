package dispatch

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// endCheckEvery is how often a batch that waits checks whether more records can come. Nothing announces that a
// partition ends in markers, or that other consumers hold the memory.
const endCheckEvery = time.Second

// batchDue reports whether a batch should start now: it is full, has waited long enough, or a partition is being
// revoked. Otherwise it sets the alarm.
func (q *Queue[T]) batchDue(now time.Time) bool {
	limit := q.cfg.Batch
	records, bytes := 0, 0
	var oldest time.Time
	for _, p := range q.runnable.common.line {
		if !p.Claim.Startable() || !p.Work.Ready() {
			continue
		}
		b := p.Work.Backlog()
		if q.cfg.Delay == nil { // in retry topics, most of the backlog may not be due
			records, bytes = records+b.Free, bytes+b.FreeBytes
		}
		if limit.filledBy(records, bytes) || !p.Claim.Reading() {
			return true
		}
		if oldest.IsZero() || b.At.Before(oldest) {
			oldest = b.At
		}
	}
	if oldest.IsZero() {
		return false
	}
	return q.awaitsNoMore(now) || q.dueOrSetAlarm(now, oldest.Add(limit.Wait))
}

// awaitsNoMore reports whether it is useless to wait for further records. Otherwise it sets the alarm to check again.
func (q *Queue[T]) awaitsNoMore(now time.Time) bool {
	noMore := q.cfg.Batch.NoMore
	return noMore != nil && (noMore() || q.dueOrSetAlarm(now, now.Add(endCheckEvery)))
}

func (b *Batch) filledBy(records, bytes int) bool {
	crowds := b.Crowded > 0 && int64(bytes) > b.Crowded
	return records >= b.Records || bytes >= b.Bytes || crowds
}

// batchFull reports whether the runnable records fill the next batch.
func (q *Queue[T]) batchFull() bool {
	if q.cfg.Delay != nil { // most of the backlog may not be due
		return false
	}
	records, bytes := 0, 0
	for _, p := range q.runnable.common.line {
		if !p.Claim.Startable() {
			continue
		}
		b := p.Work.Backlog()
		records, bytes = records+b.Free, bytes+b.FreeBytes
		if q.cfg.Batch.filledBy(records, bytes) {
			return true
		}
	}
	return false
}

// gather fills a batch from the runnable partitions, round robin, or with PerPartition from the next one.
func (q *Queue[T]) gather(now time.Time, u *Unit[T]) {
	limit := q.cfg.Batch
	bytes := 0
	full := false
	n := q.runnable.count
	if limit.PerPartition {
		n = min(n, 1)
	}
	for ; n > 0 && !full; n-- {
		p := q.runnable.pop()
		if !p.Claim.Startable() {
			continue
		}
		if q.cfg.Delay == nil { // growing step by step would be a third of what a large batch costs
			b := p.Work.Backlog()
			fit := float64(b.Free) * min(float64(limit.Bytes)/float64(b.FreeBytes+1), 1)
			u.Jobs = slices.Grow(u.Jobs, min(int(fit)+1, limit.Records-len(u.Jobs)))
		}
		startsBefore := p.startsBefore()
		p.Work.TakeBatch(now, func(j machine.Job[*T], size int) bool {
			if j.Seq >= startsBefore {
				return false
			}
			full = len(u.Jobs) == limit.Records || (len(u.Jobs) > 0 && size > limit.Bytes-bytes)
			if !full {
				q.add(u, p, j.Seq, j.Item)
				bytes += size
			}
			return !full
		})
		q.Enqueue(now, p)
	}
}
