//go:build explore

package sdk

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"time"
	"weak"

	"github.com/ottla-kafka/ottla/consumer"
)

// call is a running handler of Run, RunBatches or Serve.
type call struct {
	ctx     context.Context
	records []consumer.Record
	began   time.Time
	retry   bool // the records may come from a retry topic
}

// call runs a handler. It checks that the handler may get these records now, and notes what has become of them.
func (r *reader) call(ctx context.Context, s step, list []consumer.Record, handle func() error) error {
	w := r.w
	c := &call{ctx, list, time.Now(), w.retries() && consumer.Attempt(ctx) > 1}
	w.locked(func() {
		for _, rec := range list {
			r.checkNoLetter(s, rec.Topic, idOf(rec.Value))
			r.checkKeyIsFree(c, rec)
			r.checkNotPaused(c, rec)
			r.checkDue(c, rec)
			if in := r.sought[rec.Partition]; in != nil && in.id == idOf(rec.Value) {
				delete(r.sought, rec.Partition) // it has come, even if the handler fails before its turn in the batch
			}
		}
		r.calls = append(r.calls, c)
	})
	defer w.locked(func() { r.calls = slices.DeleteFunc(r.calls, func(other *call) bool { return other == c }) })
	err := handle()
	r.returned(s, list, err)
	return err
}

// returned notes the result of a handler for each of its records.
func (r *reader) returned(s step, list []consumer.Record, err error) {
	w := r.w
	w.mu.Lock()
	defer w.mu.Unlock()
	each, named := err.(consumer.BatchErrors)
	for i, rec := range list {
		id, own := idOf(rec.Value), err
		if named {
			own = each[i]
		}
		switch {
		case id < 0:
		case own == nil:
			r.noteMemory(s, rec)
		case errors.Is(own, errPoison) && !w.records[id].poison && !w.records[id].redriven: // another one of its batch
		case errors.Is(own, consumer.ErrNotOwned): // the consumer has just given the program this record
		default:
			r.failed(id, own)
			r.expectRetry(s, id, own, named || len(list) == 1)
		}
	}
}

// checkKeyIsFree checks that no other call has a record with this key. A retry has lost its place, and a call whose
// ctx has ended is about to return. world.mu is held.
func (r *reader) checkKeyIsFree(c *call, rec consumer.Record) {
	if rec.Key == nil || c.retry || r.w.shares() {
		return
	}
	sameKey := func(other consumer.Record) bool {
		return other.TopicPartition() == rec.TopicPartition() && slices.Equal(other.Key, rec.Key)
	}
	for _, other := range r.calls {
		if i := slices.IndexFunc(other.records, sameKey); i >= 0 && !other.retry && other.ctx.Err() == nil {
			r.w.failLocked("safety: a key is in two handlers", "",
				"%v@%d began while offset %d has been running for %v",
				rec.TopicPartition(), rec.Offset, other.records[i].Offset, time.Since(other.began))
		}
	}
}

// checkNotPaused checks that a paused partition has no calls, except for records that were buffered. world.mu is held.
func (r *reader) checkNotPaused(c *call, rec consumer.Record) {
	since, paused := r.pausedAt[rec.Partition]
	id := idOf(rec.Value)
	if !paused || id < 0 {
		return
	}
	r.w.result.reached["check: a paused partition has no call"]++
	ready, what := r.w.records[id].submitted, "written"
	if c.retry {
		ready, what = r.sub.due[id].inTopic, "due in its retry topic"
	}
	if ready.Sub(since) > 100*ms {
		r.w.failLocked("safety: a paused partition has a call", what, "%v was %s %v after Pause", r.w.records[id], what,
			ready.Sub(since))
	}
}

// memory is the value of a finished record. It stays alive as long as the response that it came in.
type memory struct {
	value weak.Pointer[byte]
	size  int
}

func (r *reader) noteMemory(s step, rec consumer.Record) {
	if r.w.Budget > 0 && s.runs() && len(rec.Value) > recordBytes {
		r.finished = append(r.finished, memory{weak.Make(&rec.Value[0]), len(rec.Value)})
		if r.w.plants("finished records are kept") {
			r.kept = append(r.kept, rec)
		}
	}
}

// watchHeap checks that a record that waits long does not keep finished ones in memory, far beyond the budget.
func (w *world) watchHeap(r *reader) {
	limit := 4*w.Budget<<10 + 64<<10
	var finished []memory
	w.locked(func() {
		if len(r.calls) > 0 && time.Since(r.active) >= stuckLimit {
			finished, r.finished = r.finished, nil
		}
	})
	held := func() (bytes int) {
		for _, m := range finished {
			if m.value.Value() != nil {
				bytes += m.size
			}
		}
		return bytes
	}
	for range 2 { // a sync.Pool keeps its content through one collection
		if held() > limit {
			runtime.GC()
		}
	}
	if len(finished) > 0 {
		w.reach("check: finished records are freed")
	}
	if bytes := held(); bytes > limit {
		w.fail("bounds: waiting records hold memory", "", "finished records of %d KiB are alive, with a budget of %d "+
			"KiB",
			bytes>>10, w.Budget)
	}
}
