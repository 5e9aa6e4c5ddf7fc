package consumer

import (
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

const (
	progressEvery = 5 * time.Second // between two looks at all partitions
	idleLooks     = 3               // between two requests for metadata of a consumer without partitions
	maxSightings  = 64              // of one partition
)

// progress compares positions with the ends of the logs from time to time. Reading records pays nothing for it.
type progress struct {
	mu    sync.Mutex
	parts map[TopicPartition]trail
	still time.Time // since when records wait and no position has moved; zero if that is not so
}

// trail is what earlier looks saw of a partition.
type trail struct {
	position int64
	ends     []sighting // that are beyond position, the oldest first
}

// sighting is when the end of a log was first seen at an offset.
type sighting struct {
	end int64
	at  time.Time
}

// watch looks at topics and partitions until the consumer is closed.
func (c *Consumer) watch() {
	var topics map[string]errcode.Code
	for looks := 1; pause(c.life, progressEvery) == nil; looks++ {
		before, parts := topics, c.Partitions()
		topics = c.topicCodes()
		c.warnIfGone(before, topics)
		c.progress.look(parts, c.pausedByProgram, time.Now())
		if looks%idleLooks == 0 && len(topics) > 0 && len(parts) == 0 && !c.fetchesQueue() {
			c.cl.RefreshMetadata() // no fetch would tell that a topic is deleted
		}
	}
}

// fetchesQueue tells that a member of a share group has partitions.
func (c *Consumer) fetchesQueue() bool {
	if c.queue == nil {
		return false
	}
	q := c.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, s := range q.sessions {
		for _, p := range s.parts {
			if p.wanted {
				return len(q.readers) > 0
			}
		}
	}
	return false
}

// pausedByProgram tells the partitions that Pause has paused, or whose retries are not due, from those whose handlers do not keep up.
func (c *Consumer) pausedByProgram(p PartitionState) bool {
	if c.group == nil {
		return p.Paused
	}
	c.group.mu.Lock()
	defer c.group.mu.Unlock()
	cl := c.group.claims[p.TopicPartition]
	return p.Paused && (cl == nil || cl.paused || cl.served) || cl != nil && cl.asleep()
}

func (w *progress) look(parts []PartitionState, paused func(PartitionState) bool, now time.Time) {
	waits := slices.ContainsFunc(parts, func(p PartitionState) bool { return p.Lag() > 0 && !paused(p) })
	w.mu.Lock()
	defer w.mu.Unlock()
	moved, next := false, make(map[TopicPartition]trail, len(parts))
	for _, p := range parts {
		t, known := w.parts[p.TopicPartition]
		moved = moved || known && t.position != p.Position
		next[p.TopicPartition] = t.with(p, now)
	}
	w.parts = next
	if !waits {
		w.still = time.Time{}
	} else if moved || w.still.IsZero() {
		w.still = now
	}
}

func (t trail) with(p PartitionState, now time.Time) trail {
	ends := slices.DeleteFunc(t.ends, func(s sighting) bool { return s.end <= p.Position || s.end > p.End })
	if len(ends) == maxSightings { // every second one goes, so ages become coarser and never too high
		for i := range maxSightings / 2 {
			ends[i] = ends[2*i]
		}
		ends = ends[:maxSightings/2]
	}
	if p.Lag() > 0 && (len(ends) == 0 || ends[len(ends)-1].end < p.End) {
		ends = append(ends, sighting{p.End, now})
	}
	return trail{p.Position, ends}
}

// age is how long the record at the position of a partition has been known.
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
