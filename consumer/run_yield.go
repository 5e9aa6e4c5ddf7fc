package consumer

import "time"

// A worker that writes a retry record or a dead letter waits for the broker, which takes as long as thousands of quick
// calls. So it yields: another worker takes its place, and the other keys of its partition continue. Its record stays
// unfinished until the letter is acknowledged, so no commit passes it.

// maxYielded limits the workers that do so. Beyond it they keep their place, so a topic that takes no letters stops Run.
const maxYielded = maxIdleWorkers

// yields reports whether workers yield at all. A batch waits only once for all its letters. With one worker, a program may
// rely on the order of its letters, and a share group acquires records only for free workers.
func (e *engine) yields() bool { return e.batch == nil && e.run.Concurrency > 1 && e.room == nil }

// yield precedes the write of a worker's letter. No lock is held.
func (e *engine) yield(w *worker) {
	if !e.yields() {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if w.yielded || e.yielded == maxYielded {
		return
	}
	w.yielded = true
	e.yielded++
	if e.slots != nil {
		e.slots.release(w.slot)
	}

	now := time.Now()
	e.endStreaks(w)
	t := trackerOf(&w.call[0])
	t.work.Hold(w.call[0].Seq)
	t.changed(now)
	e.spawn(now)
}

// endYield makes a worker count again. e.mu is held.
func (e *engine) endYield(w *worker) {
	if w.yielded {
		w.yielded = false
		e.yielded--
	}
}
