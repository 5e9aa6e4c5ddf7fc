package consumer

import (
	"errors"
	"fmt"
	"time"
)

// Without a dead-letter topic, a bad record ends Run. An operator then often moves the group past that record, which
// would lose the earlier ones of other keys that are still unfinished. So Run first finishes those, and starts no others.
// If one of them is bad too, the error names that one. If some cannot be finished in time, the error says so.
// e.mu is held, unless a comment says otherwise.

// longestEnding limits that time, because all other partitions stand still meanwhile.
const longestEnding = 20 * time.Second

// ending is the record at which Run ends. in is nil while there is none.
type ending struct {
	in    *runTracker
	seq   uint64
	until time.Time
	timer *time.Timer

	unfinished error // names the first earlier record that is not done, as of the last check; nil if there is none
}

// begin takes the outcome of a call that ends Run. check must follow.
func (end *ending) begin(now time.Time, e *engine, o *outcome) {
	j := o.endsAt
	switch {
	case j == nil || e.delayed || e.stopping: // in a retry topic, the error names the offset of the original record
		e.fail(o.end)
		return
	case end.in == nil:
		end.in, end.until = trackerOf(j), now.Add(longestEnding)
		end.timer = time.AfterFunc(longestEnding, func() {
			defer end.in.lock()()
			end.check(time.Now())
		})
	case end.in != trackerOf(j) || j.Seq >= end.seq:
		return
	}
	e.failure, end.seq = o.end, j.Seq // Run returns it, whatever else ends it first
	e.queue.EndAt(j.From, j.Seq)
	e.cutStreaks(now)
}

// check ends Run once no earlier record is left that further calls could finish in time.
func (end *ending) check(now time.Time) {
	t := end.in
	if t == nil {
		return
	}
	first, some := t.work.First()
	end.unfinished = nil
	if some && first.Seq < end.seq {
		end.unfinished = fmt.Errorf("consumer: %s offset %d comes before that record, and is unfinished too: do not move the "+
			"group past the failed record, which would skip good ones; set DeadLetter, or correct the handler",
			t.TopicPartition, first.Item.Offset)
	}
	mayStart := end.unfinished != nil && t.Startable() && now.Before(end.until)
	continues := mayStart && (t.part.Calling() || t.e.queue.MayFinish(&t.part, end.until))
	if !continues {
		t.e.fail(t.e.failure)
	}
}

// explain adds to the error of a Run that has ended. No lock is held.
func (end *ending) explain(e *engine, err error) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if end.unfinished == nil {
		return err
	}
	return errors.Join(err, end.unfinished)
}
