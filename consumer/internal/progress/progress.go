// Package progress samples positions and end offsets, for Health.Stuck and the lag in seconds. Sampling keeps all cost
// out of the reading loops.
package progress

import (
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
)

// maxEndSamples limits sampleHistory.ends.
const maxEndSamples = 64

// Partition is one sample of one partition.
type Partition struct {
	client.TopicPartition
	Position, End  int64 // -1 if unknown
	WaitsOnPurpose bool  // its records wait because the application wants them to, or for the cluster
	Blocked        bool  // all its records that have arrived are done, and it has more
}

func (p Partition) lags() bool { return p.Position >= 0 && p.End > p.Position }

// Samples is the history of all partitions. The zero value is empty, and it is safe for concurrent use.
type Samples struct {
	mu        sync.Mutex
	parts     map[client.TopicPartition]sampleHistory
	still     time.Time     // since when there is lag and no position has moved; otherwise zero
	explained time.Time     // see Explain
	longest   time.Duration // of the unexplained times without progress that have ended
	unread    time.Time     // when a sample last found no call that reads
}

// sampleHistory is the history of one partition's samples.
type sampleHistory struct {
	position int64
	blocked  time.Time   // since when it has been Blocked at this position; otherwise zero
	ends     []endSample // end offsets above position, oldest first
}

// endSample is an end offset, and when it was first seen.
type endSample struct {
	end int64
	at  time.Time
}

// Sample adds a sample of each partition that the consumer reads.
func (w *Samples) Sample(parts []Partition, now time.Time) {
	waits := slices.ContainsFunc(parts, func(p Partition) bool { return p.lags() && !p.WaitsOnPurpose })
	w.mu.Lock()
	defer w.mu.Unlock()
	moved, next := false, make(map[client.TopicPartition]sampleHistory, len(parts))
	for _, p := range parts {
		t, known := w.parts[p.TopicPartition]
		moved = moved || (known && t.position != p.Position)
		next[p.TopicPartition] = t.with(p, now)
	}
	w.parts = next
	if moved {
		_, stuck := w.stillAt(now)
		w.longest = max(w.longest, stuck)
	}
	if !waits {
		w.still = time.Time{}
	} else if moved || w.still.IsZero() {
		w.still = now
	}
}

// KeepAlive counts the time until now as progress.
func (w *Samples) KeepAlive() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.still = time.Time{}
}

// NoteUnread notes that no call is reading.
func (w *Samples) NoteUnread(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unread = now
}

// UnreadSince reports whether the application has been between two calls that read, at some time since then.
func (w *Samples) UnreadSince(then time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unread.After(then)
}

func (t sampleHistory) with(p Partition, now time.Time) sampleHistory {
	ends := slices.DeleteFunc(t.ends, func(s endSample) bool { return s.end <= p.Position || s.end > p.End })
	if len(ends) == maxEndSamples { // drop every second sample: ages become coarser, but never too high
		for i := range maxEndSamples / 2 {
			ends[i] = ends[2*i]
		}
		ends = ends[:maxEndSamples/2]
	}
	if p.lags() && (len(ends) == 0 || ends[len(ends)-1].end < p.End) {
		ends = append(ends, endSample{p.End, now})
	}

	next := sampleHistory{position: p.Position, ends: ends}
	if p.Blocked {
		next.blocked = now
		if t.position == p.Position && !t.blocked.IsZero() {
			next.blocked = t.blocked
		}
	}
	return next
}

// BlockedSince returns since when a partition has been Blocked at its position, or zero.
func (w *Samples) BlockedSince(tp client.TopicPartition) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.parts[tp].blocked
}

// Age returns how long the consumer has known of the partition's next record: its lag in time.
func (w *Samples) Age(tp client.TopicPartition, position int64, now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.parts[tp].ends {
		if s.end > position {
			return now.Sub(s.at)
		}
	}
	return 0
}

// Explain notes that a restart would not have helped until now: the handler returns errors, or waits for the cluster.
func (w *Samples) Explain(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.explained = now
}

// Still returns for how long records have been waiting without any progress. stuck is the last part of that time, for
// which there is no explanation.
func (w *Samples) Still(now time.Time) (still, stuck time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stillAt(now)
}

// Unexplained returns the last part of the time from since to now, for which there is no explanation.
func (w *Samples) Unexplained(since, now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return min(now.Sub(since), now.Sub(w.explained))
}

// HangsAfter returns how long a time without progress has to be to count as a hang. A program whose records often take
// ReportAfter is merely slow.
func (w *Samples) HangsAfter() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return 2 * w.longest
}

func (w *Samples) stillAt(now time.Time) (still, stuck time.Duration) {
	if w.still.IsZero() {
		return 0, 0
	}
	still = now.Sub(w.still)
	return still, min(still, now.Sub(w.explained))
}
