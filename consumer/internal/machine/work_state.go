package machine

import "time"

// This file has what a driver may ask of a Work. Nothing here changes it.

// An Amount is a number of records, and their size.
type Amount struct{ Records, Bytes int }

func (a *Amount) add(records, bytes int) { a.Records, a.Bytes = a.Records+records, a.Bytes+bytes }

// Frontier returns the position that may be committed. Its offset is -1 while it is unknown.
func (w *Work[T]) Frontier() Position { return w.beforeAside(w.BufferStart()) }

// BufferStart returns the position below which all records are finished or set aside. It must not be committed.
func (w *Work[T]) BufferStart() Position {
	if n := w.passedInStreak(); n > 0 {
		return w.streak.after(n - 1)
	}
	return w.frontier
}

// passedInStreak returns how many records of the streak are below BufferStart. None is, while an earlier task is
// unfinished.
func (w *Work[T]) passedInStreak() int {
	if w.streak == nil || w.tasks.len() > 0 {
		return 0
	}
	return w.streak.cursor.Finished()
}

// FrontierWith returns what Frontier would be if the tasks for which done returns true were finished too.
func (w *Work[T]) FrontierWith(done func(*T) bool) Position {
	frontier := w.BufferStart()
	for i := range w.tasks.len() {
		t := w.tasks.at(i)
		if t.state != finished && !done(&t.item[0]) {
			break
		}
		frontier = t.next
	}
	return w.beforeAside(frontier)
}

// Stateless returns the records that are not tasks. A streak counts in full until it ends.
func (w *Work[T]) Stateless() Amount {
	a := w.untouched
	if s := w.streak; s != nil {
		a.add(s.Records, s.Bytes)
	}
	return a
}

// Len returns the number of records that the frontier has not passed yet, from BufferStart on.
func (w *Work[T]) Len() int { return w.inTasks.Records + w.Stateless().Records - w.passedInStreak() }

// Bytes returns the size of the records in the buffer.
func (w *Work[T]) Bytes() int { return w.inTasks.Bytes + w.Stateless().Bytes }

// Tasks returns how many slots the array of tasks has in use.
func (w *Work[T]) Tasks() int { return w.tasks.len() }

// Finished returns the finished tasks among the records that Len counts. An earlier record keeps them in the buffer.
func (w *Work[T]) Finished() Amount { return w.finished }

// Running returns the number of records that are being processed, apart from a streak of single calls.
func (w *Work[T]) Running() int {
	if s := w.streak; s != nil && s.Batch {
		return w.running + s.Records
	}
	return w.running
}

// Has reports whether a task is still tracked: the frontier has not passed it, and it was not dropped.
func (w *Work[T]) Has(seq uint64) bool { return w.task(seq) != nil }

// First returns the oldest unfinished record. ok is false if there is none. A record that is no task yet has the
// sequence number that it will get.
func (w *Work[T]) First() (job Job[T], ok bool) {
	switch {
	case w.Aside() > 0:
		return Job[T]{w.aside.oldest.seq, w.aside.oldest.item[0]}, true
	case w.tasks.len() > 0:
		return Job[T]{w.first, w.tasks.at(0).item[0]}, true
	case w.streak != nil:
		n := w.passedInStreak()
		return Job[T]{w.first + uint64(n), itemOf(w.streak.find(n))}, true
	case w.runs.len() > 0:
		return Job[T]{w.first, itemOf(w.runs.at(0).Source, w.runs.at(0).From)}, true
	}
	return job, false
}

// Ready reports whether a record may start. If the Work is Unsorted, that is not certain.
func (w *Work[T]) Ready() bool { return w.taskReady() || w.runReady() }

// NextSeq returns the sequence number of the record that starts next, if the Work is Ready.
func (w *Work[T]) NextSeq() uint64 {
	if w.taskReady() {
		return w.ready.peek()
	}
	return w.end()
}

// Backlog counts the records that are not started.
type Backlog struct {
	Offered         int
	Free, FreeBytes int       // count and size of those that a batch can take now; at most that if Blocked or Unsorted
	At              time.Time // time of the next runnable record; zero if there is none
}

// Backlog returns the counts of the records that are not started.
func (w *Work[T]) Backlog() (b Backlog) {
	if w.taskReady() {
		b = w.backlog
		b.At = w.task(w.ready.peek()).at
	}
	b.Offered = w.backlog.Offered + w.unstarted()
	if w.runReady() {
		if b.Free == 0 {
			b.At = w.runs.at(0).At
		}
		b.Free, b.FreeBytes = b.Free+w.untouched.Records, b.FreeBytes+w.untouched.Bytes
	}
	return b
}

// unstarted counts the stateless records that are not finished, and not in a batch.
func (w *Work[T]) unstarted() int {
	if s := w.streak; s != nil && !s.Batch {
		return w.untouched.Records + s.Records - s.cursor.Finished()
	}
	return w.untouched.Records
}

// Free returns how many records wait for no running record, as far as that is known without looking at more keys. The
// records of one key run one by one, so in unblocked a hot key counts for only a few. Free is cheap enough to be called
// for each record.
func (w *Work[T]) Free() (all, unblocked int) {
	const mostOfOneKey = 16
	if w.taskReady() {
		all, unblocked = w.backlog.Free, min(w.backlog.Free, mostOfOneKey*w.ready.len())
	}
	if w.handout == InBatches && !w.runReady() {
		return all, unblocked
	}
	n := w.unstarted()
	return all + n, unblocked + n
}
