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
	Position, End int64 // -1 if unknown
	Resting       bool  // its records wait because the application wants them to
}

func (p Partition) lags() bool { return p.Position >= 0 && p.End > p.Position }

// Samples is the history of all partitions. The zero value is empty, and it is safe for concurrent use.
type Samples struct {
	mu     sync.Mutex
	parts  map[client.TopicPartition]sampleHistory
	still  time.Time // since when there is lag and no position has moved; otherwise zero
	down   time.Time // since when another system is down; otherwise zero
	unread time.Time // when a sample last found no call that reads
}

// sampleHistory is the history of one partition's samples.
type sampleHistory struct {
	position int64
	ends     []endSample // end offsets above position, oldest first
}

// endSample is an end offset, and when it was first seen.
type endSample struct {
	end int64
	at  time.Time
}

// Sample adds a sample of each partition that the consumer reads.
func (w *Samples) Sample(parts []Partition, now time.Time) {
	waits := slices.ContainsFunc(parts, func(p Partition) bool { return p.lags() && !p.Resting })
	w.mu.Lock()
	defer w.mu.Unlock()
	moved, next := false, make(map[client.TopicPartition]sampleHistory, len(parts))
	for _, p := range parts {
		t, known := w.parts[p.TopicPartition]
		moved = moved || (known && t.position != p.Position)
		next[p.TopicPartition] = t.with(p, now)
	}
	w.parts = next
	if !waits {
		w.still = time.Time{}
	} else if moved || w.still.IsZero() {
		w.still = now
	}
}

// Excuse counts the time until now as progress.
func (w *Samples) Excuse() {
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
	return sampleHistory{p.Position, ends}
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

// Stuck returns for how long records have been waiting without any progress.
func (w *Samples) Stuck(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.still.IsZero() {
		return 0
	}
	return now.Sub(w.still)
}

// BeginOutage notes since when another system is down.
func (w *Samples) BeginOutage(since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.down = since
}

// EndOutage also forgets the time without progress, which the outage explains.
func (w *Samples) EndOutage() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.down.IsZero() {
		w.down, w.still = time.Time{}, time.Time{}
	}
}

// Outage returns for how long another system has been down, or zero.
func (w *Samples) Outage(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.down.IsZero() {
		return 0
	}
	return now.Sub(w.down)
}
