package machine

import (
	"errors"
	"slices"

	"github.com/ottla-kafka/ottla/client"
)

// The timers that a record makes due fire before it, while it is on its way through the operators. No commit can come in
// between. If they do not fit into the transaction, the record is postponed, and they fire as items of their own.

// postponement is the timers that fire before an item is delivered again.
type postponement struct {
	table client.TopicPartition
	key   []byte
	time  int64
}

var errPostponed = errors.New("its timers do not fit into one transaction")

// FireBefore fires the rows that are due before the operator gets a record with a key and a time. The key's own row
// fires in any case, also if the clock waits for another task. The operator must stop if the item has Failed.
func (s *Schedule) FireBefore(key []byte, time int64) {
	st := s.Clock.stageTask
	if s.firedAfter(key, time, false) {
		st.OutOfOrder(AfterTimer)
	}

	again := s.reached == st.outermost
	s.reached = st.outermost
	switch {
	case st.isFiring(): // the earlier operator's timers become items first, or these would overtake their results
		if !s.fireUpTo(key, time, st.task.env.Overdue) {
			st.postponeAfterAbort()
		}
	case again: // the item may have set these timers itself, and they must not fire before its earlier results
		s.fireUpTo(key, time, func() bool { return false })
	default:
		clean := st.task.effects() == st.effectsBefore
		st.firing = postponement{s.Table.TopicPartition, key, time}
		fired := s.fireUpTo(key, time, st.task.env.Overdue)
		switch {
		case fired || st.Failed(): // the item continues, or has ended anyway
		case clean:
			st.postpone(st.firing.detached())
		default:
			st.postponeAfterAbort()
		}
		st.firing = postponement{}
	}
}

// isFiring reports whether timers are firing within a record that they may postpone.
func (st *StageTask) isFiring() bool { return st.firing.table.Topic != "" }

// detached returns a copy that outlasts the buffer of its key.
func (p postponement) detached() *postponement {
	p.key = slices.Clone(p.key)
	return &p
}

// postponeAfterAbort ends the outermost item, which has had effects, unless it has failed. The abort also takes back the
// items before it, and those must not come after the timers.
func (st *StageTask) postponeAfterAbort() {
	if st.Failed() {
		return
	}
	id := st.task.last.id
	id.key = string(st.task.last.key)
	st.failure = &Failure{Err: errPostponed, Postponed: true, timers: st.firing.detached()}
	st.task.poison[id] = st.failure
}

// postpone ends the current item, which has had no effect of its own.
func (st *StageTask) postpone(p *postponement) {
	st.postponed, st.failure = p, &Failure{Err: errPostponed, Postponed: true, Clean: true}
}

// fireUpTo implements FireBefore. It returns false if it has stopped early.
func (s *Schedule) fireUpTo(key []byte, time int64, stop func() bool) bool {
	if !s.fireDue(stop) {
		return false
	}
	for due := s.dueOf(key); due+s.Delay <= time; due = s.dueOf(key) {
		if s.Clock.stageTask.Failed() || stop() {
			return false
		}
		s.FireRow(key, due)
	}
	return true
}

// dueOf returns the time of a row, or never.
func (s *Schedule) dueOf(key []byte) int64 {
	value, time := s.Table.Get(key)
	place := s.Table.store.place(key, value, time)
	if place == never {
		return never
	}
	return int64(place & MaxTime)
}

// firePostponed fires the timers for which an item was postponed. It returns false if it has stopped early.
func (st *StageTask) firePostponed() bool {
	p := st.postponed
	if p == nil {
		return true
	}
	i := slices.IndexFunc(st.schedules, func(s *Schedule) bool { return s.Table.TopicPartition == p.table })
	st.hold = p.time
	st.schedules[i].Clock.Observe(p.time)
	if !st.schedules[i].fireUpTo(p.key, p.time, st.task.yield) {
		return false
	}
	st.postponed = nil
	return true
}
