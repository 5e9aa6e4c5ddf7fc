package consumer

import "time"

// Without a dead-letter topic, a bad record ends Run. An operator then often moves the group past that record, which
// would lose the earlier ones of other keys that are still unfinished. So Run first finishes those, and starts no others.
// If one of them is bad too, the error names that one. e.mu is held in this file.

// longestEnding limits that time, because all other partitions stand still meanwhile.
const longestEnding = 20 * time.Second

// ending is the record at which Run ends. in is nil while there is none.
type ending struct {
	in    *runTracker
	seq   uint64
	until time.Time
	timer *time.Timer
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
	earlier := some && first.Seq < end.seq && t.Startable() && now.Before(end.until)
	continues := earlier && (t.part.Calling() || t.e.queue.MayFinish(&t.part, end.until))
	if !continues {
		t.e.fail(t.e.failure)
	}
}
