package consumer

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// This file passes the facts about a partition's records to its output. Package output decides what they mean.

// finishWithOutput finishes a record that is done, and passes its output to the claim. A record that is not done, or
// that a seek or a rebalance has dropped, has no output. The pump's mutex is held.
func (t *runTracker) finishWithOutput(now time.Time, j *job) {
	out := outputOf(j)
	j.Result = nil
	counts := t.active() && t.work.Has(j.Seq) && t.e.transform.Failed.Err() == nil
	if !j.Done || !counts {
		claims.Discard(out)
		return
	}

	if out != nil {
		out.Next = position{Offset: j.Offset + 1, Epoch: j.Record.LeaderEpoch}
	}
	t.work.Finish(j.Seq)
	t.held.Finished(now, j.Seq, out, firstUnfinished(t))
}

// finishBatchWithOutput is finishBatch for a transform. It stops where the output reaches its limit.
func (t *runTracker) finishBatchWithOutput(j *job) {
	if t.e.transform.Failed.Err() != nil {
		return
	}
	s := j.Streak
	next := s.Next
	for _, result := range j.Result.([]any) {
		out := result.(*output.Output)
		if out != nil {
			_, _, out.Next = describeRecord(s.Item())
		}
		if !t.held.FinishInStreak(out, next) {
			return
		}
	}
}

// firstUnfinished returns the argument of output.Partition.Advance.
func firstUnfinished(t *runTracker) uint64 {
	if first, some := t.work.First(); some {
		return first.Seq
	}
	return output.All
}

var _ claims.Sealer = (*runTracker)(nil)

// Seal implements claims.Sealer. The list and the output are read under one lock, so they are about the same records.
func (t *runTracker) Seal() {
	defer t.lock()()
	// After a failure, the ledger calls records finished whose output was dropped.
	if !t.active() || t.e.transactions.Failed.Err() != nil {
		return
	}

	now := output.Progress{Done: t.work.Frontier(), Unfinished: firstUnfinished(t)}
	if t.readsAhead() && now.Done.Offset >= 0 && !t.work.Streaking() { // a streak finishes records without the lock
		now.List = t.list(now.Done.Offset)
	}
	t.held.Seal(now, t.listRoom())
}

// interceptKeepingKeys is interceptAll for a transform with SetAside. Calls keep the order of the keys that the interceptors
// have left, but a list has the keys in Kafka. If those differ, it could call a record unfinished whose output is committed.
// No lock is held.
func (p *pump) interceptKeepingKeys(list []Record, pinned bool) {
	type key struct {
		null bool
		hash uint32 // an interceptor may also change the bytes themselves
	}
	keyOf := func(r *Record) key { return key{r.Key == nil, hash.Murmur2(r.Key)} }
	before, offsets := make([]key, len(list)), make([]recordID, len(list))
	for i := range list {
		before[i], offsets[i] = keyOf(&list[i]), idOf(&list[i])
	}

	p.c.interceptAll(list, pinned)
	for i := range list {
		if keyOf(&list[i]) != before[i] {
			p.transactions.Fail(fmt.Errorf("consumer: Transform: an interceptor has changed the key of %s offset %d, so SetAside "+
				"could repeat output; change the key in the handler instead, or remove SetAside", offsets[i].TopicPartition, offsets[i].offset))
			return
		}
	}
}

var errListRefused = errors.New("output waits, because the broker refuses the committed list of SetAside as too large, and a " +
	"shorter one would repeat output; raise offset.metadata.max.bytes, and restart the program")

// waitingOutput returns the wait of output that earlier records have held back for long. Its Err is nil if there is none.
// No single record need be to blame, as with a hot key, so it names the oldest one of now. The pump's mutex is held.
func waitingOutput(t *runTracker, now time.Time) progress.Obstacle {
	since := t.held.AheadSince()
	first, some := t.work.First()
	switch {
	case since.IsZero() || now.Sub(since) < progress.ReportAfter:
		return progress.Obstacle{}
	case t.held.Refused():
		return progress.At(t.TopicPartition, since, "processing", fmt.Errorf("%s: %w", t.TopicPartition, errListRefused))
	case !some:
		return progress.Obstacle{}
	}

	state := "it waits for a worker, or for its next attempt"
	if w := t.workerWith(first.Item.Offset); w != nil {
		state = fmt.Sprintf("its call has run for %s", now.Sub(w.since).Round(time.Millisecond))
	}
	err := fmt.Errorf("output has waited for %s for earlier records of its partition, now for %s offset %d; %s",
		now.Sub(since).Round(time.Second), t.TopicPartition, first.Item.Offset, state)
	return progress.At(t.TopicPartition, since, "processing", err)
}
