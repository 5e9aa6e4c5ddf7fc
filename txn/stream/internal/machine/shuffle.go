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
	inputs     inputs
	reader     *Input // the task's partition of the topic; nil if the topic has fewer partitions than there are tasks

	highest  int64 // time of the records that were written
	unmarked bool  // a record was written after the last mark
	markedAt int64

	turn    int64 // the time of the last one; see turn.time
	wrote   int64 // the clock when a record with a turn was last written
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
	believed := s.stageTask.believed(at, s.inputs)
	sorts := s.stageTask.task.sorts(s.feed)
	if sorts {
		s.buf = s.nextTurn(believed).append(s.buf[:0])
		s.headers = append(append(s.headers[:0], headers...), producer.Header{Key: turnHeader, Value: s.buf})
		headers = s.headers
	}
	r := producer.Record{Topic: s.feed.Topic, Key: key, Value: value, Headers: headers, Timestamp: time.UnixMilli(at)}
	s.stageTask.Write(r.To(partition))
	s.highest = max(s.highest, believed)
	s.unmarked = s.feed.marked || sorts
	s.stageTask.highest = max(s.stageTask.highest, believed)
}

// nextTurn returns the turn of a record with an event time.
func (s *Shuffle) nextTurn(at int64) turn {
	st := s.stageTask
	t := turn{task: st.task.Number, time: max(s.turn, at), sent: st.task.now}
	if at <= t.sent+warnAhead { // or a stray clock would put all later records of the task last
		s.turn = t.time
	}
	s.wrote = t.sent
	t.floor = min(t.time, s.inputs.limit())
	for _, schedule := range st.schedules {
		if !schedule.Silent {
			t.floor = min(t.floor, schedule.next()+schedule.Table.store.MaxAge) // an expiry is sent with that time
		}
	}
	return t
}

// wanted returns the earliest time at which some reader of the topic needs this task to be caught up.
func (s *Shuffle) wanted() int64 {
	if s.reader == nil {
		return never
	}
	return min(s.reader.wanted, s.reader.marks.awaited())
}

// deaf reports whether the task may miss requests, because its reader is not at the end. Two tasks could then wait for
// each other. A mark is taken at once, so it does not count: each mark would cause the next.
func (s *Shuffle) deaf() bool {
	in := s.reader
	return in == nil || ((in.hasHead() || in.isMerged()) && len(in.queue) > 0 && !IsMark(in.fetched()))
}

// nextMark returns when the next mark is due, unless something changes.
func (s *Shuffle) nextMark(now int64) int64 {
	if !s.unmarked && !s.deaf() && min(s.inputs.caughtUp(), now) < s.wanted() {
		return never
	}
	if s.markedAt > now { // the clock was set back
		return now
	}
	return s.markedAt + markEvery
}

// freshLead is how long before a mark its task looks whether it is caught up.
const freshLead = 50

// freshen makes the next mark say that the task is caught up just then. A sorted record would wait for one more mark if
// this one told of the last fetch.
func (s *Shuffle) freshen(now int64) {
	at := s.nextMark(now)
	if at == never || s.reader == nil || !s.stageTask.task.sorts(s.feed) {
		return
	}
	for _, in := range s.inputs {
		if in.marks == nil {
			inputs{in}.want(at - freshLead)
		}
	}
}

// mark writes a mark if one is due. The operators of the stage task must have fired all that is due.
func (s *Shuffle) mark(now int64) {
	if s.nextMark(now) > now {
		return
	}
	m := mark{task: s.stageTask.task.Number, time: min(s.highest, s.inputs.limit()),
		caughtUp: min(s.inputs.caughtUp(), now), turn: s.turn}
	if s.unmarked && s.wrote > 0 { // its readers would ask for this, a mark later
		m.wanted = s.wrote + linger
	}
	if s.reader != nil {
		s.reader.marks.responded(m.caughtUp)
		if s.reader.wanted <= now {
			m.wanted = s.reader.wanted
		}
	}
	r := m.record(s.feed.Topic)
	for partition := range s.partitions {
		s.stageTask.Write(r.To(partition))
	}
	s.unmarked, s.markedAt = false, now
	s.wrote = 0
}
