package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// Shuffle writes the records and marks of one task to a repartition topic.
type Shuffle struct {
	stageTask  *StageTask
	feed       *Feed
	partitions int32
	earlier           // its inputs, and the windows before it
	reader     *Input // the task's partition of the topic; nil if the topic has fewer partitions than there are tasks

	promise    int64 // no later record has an earlier time, as far as the last block shows; see block.go
	lowest     int64 // the lowest time of this block, or never
	records    int   // of this block
	blockBegan int64 // the clock at its first record, or at the end of the last block

	isInChain bool // it lies between two windows; see chain.go
	unmarked  bool // the promise or the due time has changed since the last mark
	markedAt  int64
	markedDue int64

	headers producer.Headers
	buf     []byte
}

// Write writes a record to the partition of its key.
func (s *Shuffle) Write(key, value []byte, headers producer.Headers, at int64) {
	partition := s.stageTask.task.Number % s.partitions
	if key != nil {
		partition = hash.Partition(key, s.partitions)
	}
	headers = s.feed.Writer.Headers(headers)
	if s.stageTask.task.layout.sorts(s.feed) {
		s.buf = s.stageTask.appendTurn(s.buf[:0], s.feed, at, min(at, s.floor()))
		s.headers = append(append(s.headers[:0], headers...), producer.Header{Key: turnHeader, Value: s.buf})
		headers = s.headers
		s.noteSwap(key)
	}

	r := producer.Record{Topic: s.feed.Topic, Key: key, Value: value, Headers: headers, Timestamp: time.UnixMilli(at)}
	s.stageTask.Write(r.To(partition))
	s.addToBlock(at)
}

// floor returns the event time below which no result is held back, by an upstream task or by a timer or window.
func (s *Shuffle) floor() int64 {
	floor := s.inputs.limit()
	for _, in := range s.inputs {
		if in.marks != nil {
			floor = min(floor, in.marks.due-1)
		}
	}
	for _, schedule := range s.stageTask.schedules {
		if !schedule.Silent {
			floor = min(floor, schedule.next()+schedule.Table.store.MaxAge) // an expiry is sent with that time
		}
	}
	return floor
}

// wanted returns the earliest time at which some reader of the topic needs this task to be caught up.
func (s *Shuffle) wanted() int64 {
	if s.reader == nil {
		return never
	}
	return min(s.reader.wanted, s.reader.marks.awaited())
}

// mayMissRequests reports whether the task's reader of the topic is not at its end. Two tasks could then wait for each
// other, so it writes marks without a request.
func (s *Shuffle) mayMissRequests() bool {
	in := s.reader
	return in == nil || in.hasBacklog || in.queues.IsRereading(in.position())
}

// nextMark returns when the next mark is due, unless something changes.
func (s *Shuffle) nextMark(now int64) int64 {
	if !s.unmarked && !s.mayMissRequests() && min(s.inputs.caughtUp(), now) < s.wanted() {
		return never
	}
	if s.markedAt > now { // the clock was set back
		return now
	}

	every := s.stageTask.task.layout.markEvery()
	if s.reader == nil { // it never rests
		every = max(every, slowestMarks)
	}
	// All tasks have the same slots. Otherwise a record would wait for the one whose mark is furthest away.
	return (s.markedAt/every + 1) * every
}

// freshen makes the next mark say that the task is caught up just then. A sorted record would wait for one more mark if
// this one had the time of the last fetch.
func (s *Shuffle) freshen(now int64) {
	at := s.nextMark(now)
	if at == never || s.reader == nil || !s.stageTask.task.layout.sorts(s.feed) {
		return
	}
	for _, in := range s.inputs {
		if in.marks == nil {
			inputs{in}.want(at - s.stageTask.task.layout.markEvery()/20) // in time for the response
		}
	}
}

// mark writes a mark if one is due. The operators of the stage task must have fired all that is due.
func (s *Shuffle) mark(now int64) {
	s.endShortBlock(now)
	due := s.dueToMark()
	s.unmarked = s.unmarked || due != s.markedDue
	if s.nextMark(now) > now {
		return
	}
	t := s.stageTask.task
	m := mark{task: t.Number}
	m.Time = min(s.promise, s.lowest, s.floor(), s.inputs.earliestQueued())
	m.CaughtUp = min(s.inputs.caughtUp(), now)
	m.Due = due
	t.Responds = t.Responds || s.wanted() <= m.CaughtUp
	if s.reader != nil {
		s.reader.marks.responded(m.CaughtUp)
		if s.reader.wanted <= now {
			m.wanted = s.reader.wanted
		}
	}

	s.writeMark(m)
	s.unmarked = false
	s.markedAt, s.markedDue = now, due
}

// respond writes a requested mark, although this program needs none. Otherwise the tasks of a version that has begun to
// sort the topic would wait until its deploy is finished.
func (s *Shuffle) respond(now int64) {
	m := mark{task: s.stageTask.task.Number}
	m.Time, m.CaughtUp = -1, min(s.inputs.caughtUp(), now)
	if at := s.reader.requested; at > 0 && at <= m.CaughtUp {
		s.reader.requested = 0
		s.writeMark(m)
	}
}

func (s *Shuffle) writeMark(m mark) {
	r := m.record(s.feed.Topic)
	for partition := range s.partitions {
		s.stageTask.Write(r.To(partition))
	}
}
