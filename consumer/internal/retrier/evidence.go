package retrier

import (
	"iter"
	"maps"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

const (
	// manyTopics is the number of counted topics from which those without a recent failure are forgotten.
	manyTopics = 1024
	// forgetAfter is what counts as recent. A record of a forgotten topic needs new evidence.
	forgetAfter = time.Hour
)

// countedTopics has the topics in which a record has failed, and those of Watch. A stored map never changes, so a
// success needs no lock.
type countedTopics map[string]*countedTopic

type countedTopic struct {
	successes atomic.Int64

	// Retrier.mu protects these.
	evidence retry.Evidence
	failedAt time.Time
}

// counted returns a topic, or nil if it is not counted.
func (r *Retrier) counted(topic string) *countedTopic {
	if all := r.topics.Load(); all != nil {
		return (*all)[topic]
	}
	return nil
}

// Credit counts n records of a topic that have succeeded. It takes no lock.
func (r *Retrier) Credit(topic string, n int) {
	if t := r.counted(topic); t != nil {
		t.successes.Add(int64(n))
	}
}

// Retrying notes that another attempt of a record begins. Later successes are no evidence against it: its call may
// have met the end of an outage.
func (r *Retrier) Retrying(topic string, d *retry.Doubt) {
	if t := r.counted(topic); t != nil {
		d.To = t.successes.Load()
	}
}

// Doubt is retry.Evidence.Open for a record of a topic. running is how many records are in other calls. together says
// that its batch has failed as a whole.
func (r *Retrier) Doubt(topic string, d *retry.Doubt, running int, together bool) *retry.Doubt {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, t := time.Now(), r.counted(topic)
	if t == nil {
		t = r.startCounting(now, topic)[topic]
	}
	t.failedAt = now

	count := t.successes.Load() + int64(running)
	if together {
		return t.evidence.OpenTogether(now, d, count)
	}
	return t.evidence.Open(now, d, count)
}

// CountProven is retry.CountProven.
func (r *Retrier) CountProven(suspects []retry.Suspect[client.TopicPartition]) map[client.TopicPartition]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return retry.CountProven(suspects)
}

// HandOver is retry.Doubt.HandOver for the records of a partition.
func (r *Retrier) HandOver(doubts iter.Seq[retry.Doubt]) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for d := range doubts {
		d.HandOver()
	}
}

// Watch counts the successes of topics from now on. Their retries may have first failed before this process began.
func (r *Retrier) Watch(topics []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	for _, t := range r.startCounting(now, topics...) {
		t.evidence.Open(now, nil, t.successes.Load())
	}
}

// startCounting adds the topics that are not counted yet, and returns all. r.mu is held.
func (r *Retrier) startCounting(now time.Time, topics ...string) countedTopics {
	all := countedTopics{}
	if old := r.topics.Load(); old != nil {
		all = maps.Clone(*old)
	}
	if len(all) >= manyTopics {
		maps.DeleteFunc(all, func(_ string, t *countedTopic) bool { return now.Sub(t.failedAt) > forgetAfter })
	}
	for _, name := range topics {
		if all[name] == nil {
			all[name] = &countedTopic{failedAt: now}
		}
	}
	r.topics.Store(&all)
	return all
}
