package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// A Streak is the runs that one worker has taken. It calls the handler for their records in a row, without a lock, a map
// or a clock for each, or it passes them all to one call. No other unfinished record has one of their keys, so the order
// of the log keeps that of the keys.
//
// A streak can be cut at any moment. The records that have started then become running tasks, and the later ones are
// untouched again. So all but success is left to tasks: a slow call, a failure, a revocation, a seek.
//
// The worker calls Item, Next and AppendTo without the lock that protects the Work.
type Streak[T any] struct {
	Amount
	Batch bool // all its records have started, in one call

	work *Work[T]
	runs []Run[T]

	cursor streak.Cursor
	seen   int    // its count as of the last Work.Check; -1 before the first
	seq    uint64 // once it is cut: the task of the first unfinished record

	own   int32 // the index of the worker's record
	run   int   // the index of its run
	index int   // in the source of that run
	item  [1]T
}

const (
	// LongestStreak limits a streak of single calls, so that other partitions and retries soon get its worker.
	LongestStreak = 1024
	// CheckEvery is the interval of Work.Check. A call that blocks holds up other keys for at most two intervals.
	CheckEvery = time.Millisecond
	// minProgress is how many records a streak must finish in one interval.
	minProgress = 16
)

// Begin starts a streak of single calls. It returns nil if none may begin now, or if an older record is there for Take.
func (w *Work[T]) Begin() *Streak[T] {
	switch {
	case w.handout != InStreaks || w.taskReady() || !w.runReady():
		return nil
	case len(w.queues) == 0:
		return w.begin(LongestStreak, false)
	}

	// The streak ends before a record that has to wait for its key. It looks at one run only, because where one record
	// has failed, the next failure often ends it early.
	r, n := w.runs.at(0), 1
	for ; n < min(r.Records, LongestStreak); n++ {
		if key, _, _ := r.Source.Describe(r.From + n); w.queueOf(key) != nil {
			break
		}
	}
	return w.begin(n, false)
}

func (w *Work[T]) begin(n int, batch bool) *Streak[T] {
	s := &Streak[T]{Batch: batch, work: w, seen: -1, runs: make([]Run[T], 0, min(n, w.runs.len()))}
	for s.Records < n && w.runs.len() > 0 {
		r := w.pop(n - s.Records)
		s.runs = append(s.runs, r)
		s.add(r.Records, r.Bytes)
	}
	s.index = s.runs[0].From
	s.runs[0].Source.Fill(s.item[:], s.index)
	w.streak, w.suspect = s, false
	return s
}

// Item returns the worker's record. It is the first one until Next is called.
func (s *Streak[T]) Item() *T { return &s.item[0] }

// Next marks the worker's record as finished, and moves to the next one. It does neither, and returns false, at the last
// record or if the streak was cut.
func (s *Streak[T]) Next() bool {
	if int(s.own)+1 == s.Records || !s.cursor.Advance(s.own, s.own+1) {
		return false
	}
	s.own++
	s.index++
	r := &s.runs[s.run]
	if s.index == r.From+r.Records {
		s.run++
		r = &s.runs[s.run]
		s.index = r.From
	}
	r.Source.Fill(s.item[:], s.index)
	return true
}

// AppendTo decodes all records.
func (s *Streak[T]) AppendTo(list []T) []T {
	for _, r := range s.runs {
		n := len(list)
		list = slices.Grow(list, r.Records)[:n+r.Records]
		r.Source.Fill(list[n:], r.From)
	}
	return list
}

// FinishAllButLast follows a batch that has succeeded. It does nothing if the streak was cut.
func (s *Streak[T]) FinishAllButLast() { s.cursor.Advance(0, int32(s.Records-1)) }

// Offset returns the offset of the first unfinished record.
func (s *Streak[T]) Offset() int64 { return s.after(s.cursor.Finished()).Offset - 1 }

// find returns the source of a record, and its index there.
func (s *Streak[T]) find(i int) (Source[T], int) {
	r := s.runs
	for ; i >= r[0].Records; r = r[1:] {
		i -= r[0].Records
	}
	return r[0].Source, r[0].From + i
}

func (s *Streak[T]) after(i int) Position {
	source, index := s.find(i)
	_, _, next := source.Describe(index)
	return next
}

// End ends the streak after its last call, and returns how many of its records are finished. The next one is now a
// running task with the sequence number seq, and in a batch so are all after it. The caller has to finish or retry those.
func (s *Streak[T]) End() (finished int, seq uint64) {
	if s.work.streak == s {
		s.work.Cut()
	}
	return s.cursor.Finished(), s.seq
}

// Each decodes the records from an index on.
func (s *Streak[T]) Each(from int, visit func(*T)) {
	for _, r := range s.runs {
		for i := from; i < r.Records; i++ {
			r.Source.Fill(s.item[:], r.From+i)
			visit(&s.item[0])
		}
		from = max(from-r.Records, 0)
	}
}

// Cut ends the streak, if there is one, with the records that have started.
func (w *Work[T]) Cut() {
	s := w.streak
	if s == nil {
		return
	}
	s.cursor.Cut()
	w.streak = nil
	for _, r := range slices.Backward(s.runs) {
		w.runs.pushFront(r)
	}
	w.untouched.add(s.Records, s.Bytes)

	finished := s.cursor.Finished()
	if finished > 0 {
		w.finishUntouched(finished, s.after(finished-1))
	}
	s.seq = w.end()
	started := 1
	if s.Batch {
		started = s.Records - finished
	}
	for range started {
		w.startUntouched()
	}
	w.feed()
}

// finishUntouched finishes the first n untouched records. next is the position after them.
func (w *Work[T]) finishUntouched(n int, next Position) {
	var done Amount
	for done.Records < n {
		r := w.pop(n - done.Records)
		done.add(r.Records, r.Bytes)
	}
	if w.tasks.len() == 0 {
		w.frontier = next // unlike in Pass, it may move back: that follows an offset reset
		w.first += uint64(n)
		return
	}
	_, t := w.push(time.Time{}, done, next)
	t.state = finished
	w.finished.add(done.Records, done.Bytes)
}

// startUntouched makes the first untouched record a running task. Only records of its own call can have its key.
func (w *Work[T]) startUntouched() {
	seq, t, key := w.popTask()
	if q := w.join(seq, t, key); q != nil {
		q.taken++
		q.open++
	}
	t.state = running
	w.running++
	w.started = seq + 1
}

// Hold notes that a running task has failed, and will not be finished soon. Streaks no longer wait for its key, but
// leave that key's records out.
func (w *Work[T]) Hold(seq uint64) {
	switch t := w.task(seq); {
	case t == nil:
	case w.InOrder:
		w.Spread()
	case t.queue != nil:
		t.queue.held = true
		w.feed()
	}
}

// Streaking reports whether there is a streak.
func (w *Work[T]) Streaking() bool { return w.streak != nil }

// KeepsStreaks reports whether records are in a streak of single calls, or wait for one.
func (w *Work[T]) KeepsStreaks() bool { return w.handout == InStreaks && w.Stateless().Records > 0 }

// Spread hands the records that were kept for streaks out singly, so that all workers can take them. That lasts until
// the record is finished that they have waited for.
func (w *Work[T]) Spread() {
	if !w.KeepsStreaks() {
		return
	}
	s := w.streak
	w.handout, w.suspect = Singly, false
	w.Cut()
	w.feed()

	first, _ := w.First()
	if s != nil && !w.InOrder { // an older record may wait for a retry for long, and holds up only its key
		first.Seq = s.seq
	}
	w.obstacle = first.Seq + 1
}

// Exposed reports whether a slow call could now hold up records with other keys. Call Check while it is true. Records
// that keep no order are exposed until a worker has finished them, because each of them could go to any worker.
func (w *Work[T]) Exposed() bool {
	return w.KeepsStreaks() && (w.order == Unordered || !w.runReady())
}

// Check spreads the records if a slow call has held them up since the last Check. Call it every CheckEvery.
func (w *Work[T]) Check() {
	late := false
	if s := w.streak; s != nil {
		at := s.cursor.Finished()
		late, s.seen = s.seen >= 0 && at-s.seen < minProgress, at
	} else {
		late, w.suspect = w.suspect && w.Exposed(), w.Exposed()
	}
	if late {
		w.Spread()
	}
}
