package consumer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

const (
	progressEvery = 5 * time.Second // interval of the check of all partitions
	idleSamples   = 3               // checks between metadata refreshes of a consumer without partitions
	maxEndSamples = 64              // limit of trail.ends
)

// progress samples positions and end offsets, for Health.Stuck and the lag in seconds. Sampling keeps all cost out of
// the reading loops.
type progress struct {
	mu     sync.Mutex
	parts  map[TopicPartition]sampleHistory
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

// watch samples topics and partitions every progressEvery, until the consumer is closed.
func (c *Consumer) watch() {
	var codes map[string]errcode.Code
	for samples := 1; wait.Sleep(c.life, progressEvery) == nil; samples++ {
		before, parts := codes, c.Partitions()
		codes = c.subscribed.Load().Codes(c.cl.Topology())
		topics.WarnIfGone(c.cl, c.cfg.Group.ID, before, codes)
		c.progress.sample(parts, c.pausedByProgram, time.Now())
		if !c.reader.Entered() {
			c.progress.noteUnread(time.Now())
		}
		if c.driver.WaitsForLink(time.Now().Add(-progressEvery)) {
			c.progress.excuse()
		}
		if len(parts) > 0 {
			c.unmatched.Store(nil)
		} else if samples%idleSamples == 1 {
			checkPattern(c)
		}
		noPartitions := len(codes) > 0 && len(parts) == 0
		fetchesShared := c.share != nil && c.share.Fetches()
		if samples%idleSamples == 0 && noPartitions && !fetchesShared {
			c.cl.RefreshMetadata() // without fetches, nothing else would notice a deleted topic
		}
	}
}

// checkPattern finds out whether the consumer has no partitions because its pattern matches no topic.
func checkPattern(c *Consumer) {
	s := c.subscribed.Load()
	if s == nil || s.Pattern == nil {
		return
	}
	ctx, cancel := context.WithTimeout(c.life, progressEvery)
	defer cancel()
	found, err := topics.Describe(ctx, c.cl, s)
	switch {
	case err != nil:
	case len(found) > 0:
		c.unmatched.Store(nil)
	case c.unmatched.Swap(s) != s:
		c.cl.Logger().Warn("kafka consumer: "+s.NoMatch(), "group", c.cfg.Group.ID)
	}
}

// pausedByProgram reports whether a partition waits on purpose: for Resume, for its batch to fill, or until its next
// retry is due. A pause for backpressure does not count.
func (c *Consumer) pausedByProgram(p PartitionState) bool {
	if c.group == nil {
		return p.Paused
	}
	return c.group.WaitsOnPurpose(p.TopicPartition, p.Paused)
}

func (w *progress) sample(parts []PartitionState, paused func(PartitionState) bool, now time.Time) {
	waits := slices.ContainsFunc(parts, func(p PartitionState) bool { return p.Lag() > 0 && !paused(p) })
	w.mu.Lock()
	defer w.mu.Unlock()
	moved, next := false, make(map[TopicPartition]sampleHistory, len(parts))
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

// excuse counts the time until now as progress.
func (w *progress) excuse() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.still = time.Time{}
}

func (w *progress) noteUnread(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unread = now
}

// unreadSince reports whether the application has been between two calls that read, at some time since then.
func (w *progress) unreadSince(then time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unread.After(then)
}

func (t sampleHistory) with(p PartitionState, now time.Time) sampleHistory {
	ends := slices.DeleteFunc(t.ends, func(s endSample) bool { return s.end <= p.Position || s.end > p.End })
	if len(ends) == maxEndSamples { // drop every second sample: ages become coarser, but never too high
		for i := range maxEndSamples / 2 {
			ends[i] = ends[2*i]
		}
		ends = ends[:maxEndSamples/2]
	}
	if p.Lag() > 0 && (len(ends) == 0 || ends[len(ends)-1].end < p.End) {
		ends = append(ends, endSample{p.End, now})
	}
	return sampleHistory{p.Position, ends}
}

// age returns how long the consumer has known of the partition's next record: its lag in time.
func (w *progress) age(p PartitionState, now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.parts[p.TopicPartition].ends {
		if s.end > p.Position {
			return now.Sub(s.at)
		}
	}
	return 0
}

func (w *progress) stuck(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.still.IsZero() {
		return 0
	}
	return now.Sub(w.still)
}

func (w *progress) beginOutage(since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.down = since
}

// endOutage also forgets the time without progress, which the outage explains.
func (w *progress) endOutage() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.down.IsZero() {
		w.down, w.still = time.Time{}, time.Time{}
	}
}

func (w *progress) outage(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.down.IsZero() {
		return 0
	}
	return now.Sub(w.down)
}
