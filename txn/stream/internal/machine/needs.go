package machine

import (
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/client"
)

// Needs is what a task waits for, besides records.
type Needs struct {
	// Wake is when to step the task again, at the latest.
	Wake int64
	// Confirm are partitions whose high watermark should be requested now.
	Confirm []client.TopicPartition
	// Quiet is a time at which the task had nothing left to do. It is zero while the task has.
	Quiet int64
}

// positionEvery is how often a task looks whether a consumer has passed a transaction marker. That ends no Poll.
const positionEvery = 25

// Plan works out until when each input has to be caught up, and returns what the driver must do for that.
func (t *Task) Plan(now int64) Needs {
	needs := Needs{Wake: never, Quiet: now}
	for _, in := range t.Inputs {
		in.wanted = in.queues.Awaited
	}
	for _, st := range t.StageTasks {
		st.want(now)
	}

	for _, s := range slices.Backward(t.shuffles) { // the wishes of a reader pass on to the inputs of its writer
		s.passWishesOn()
		if s.wanted() > now {
			needs.Wake = min(needs.Wake, s.wanted())
		}
		s.freshen(now)
		needs.Wake = min(needs.Wake, s.nextMark(now))
		if s.unmarked || s.wanted() <= now {
			needs.Quiet = 0
		}
	}

	for _, in := range t.Inputs {
		in.watch(now)
		needs.Quiet = min(needs.Quiet, in.readAt)
		if in.wanted <= now || len(in.fetched) > 0 || !in.queues.IsEmpty() {
			needs.Quiet = 0
		}
		switch {
		case in.wanted > now:
			needs.Wake = min(needs.Wake, in.wanted)
		case in.marks != nil || len(in.fetched) > 0: // marks or records must come or go first, and wake the task
			continue
		case in.latest.at < in.wanted:
			needs.Confirm = append(needs.Confirm, in.TopicPartition)
		default: // the watermark is known, and only a transaction marker or a fetch lies before it
			needs.Wake = min(needs.Wake, now+positionEvery)
		}
	}
	if t.Changed() {
		needs.Quiet = 0
	}
	return needs
}

// passWishesOn makes the writer's inputs wait for what the readers of its topic wait for.
func (s *Shuffle) passWishesOn() {
	in := s.reader
	if in == nil {
		return
	}
	// The marks that would grant an earlier wish may have come already, and count only after the record that waits.
	if in.queues.Awaited != never && in.wanted > in.queues.HoldsAt() {
		in.wanted = in.queues.Awaited
	}
	s.inputs.want(in.wanted)
	for _, wanted := range in.marks.wanted {
		if wanted > 0 {
			s.inputs.want(wanted)
		}
	}
}

// want notes when the inputs must be caught up: for a first load, for the next timer, and for the operators' times to
// reach the highest record.
func (st *StageTask) want(now int64) {
	st.load.want()
	for _, s := range st.shuffles {
		if s.lacksMarks() {
			s.inputs.want(1) // any mark will do
		}
	}
	for _, s := range st.markless {
		if s.reader.requested > 0 {
			s.inputs.want(s.reader.requested)
		}
	}
	for _, s := range st.schedules {
		if delay, ok := s.wallDelay(); ok && s.next() != never {
			s.wallInputs().want(s.next() + delay)
		}
	}
	for _, in := range st.inputs {
		if in.feed.marked {
			in.wanted = min(in.wanted, in.marks.aim(st.highest, now))
		}
	}
}

const (
	// StillAfter is how long a task may stand still before that is reported. The group notices a killed member later.
	StillAfter = 20_000
	// quietAfter is how long an operator's inputs may have no records before its results count as held back.
	quietAfter = 60_000
)

// ChosenDelay returns how long a record may wait because of Grace. That is no problem.
func (p *Plan) ChosenDelay() int64 { return p.Grace * int64(len(p.Stages)) }

// standstill says since when an input has been waited for without any progress.
type standstill struct{ since, progress int64 }

// watch notes when the input has last moved, or has not been waited for. Problems reports one that stands still.
func (in *Input) watch(now int64) {
	progress := in.readAt + in.read.Offset // it changes whenever one of them does
	if in.marks != nil {
		progress = in.marks.caughtUp + in.marks.limit
	}
	hasRecords := in.queues.Waits() || (in.marks == nil && len(in.fetched) > 0)
	queued := hasRecords && in.queues.Awaited == never // they wait for another input, or for a retry
	advanced := in.stuck.since == 0 || progress != in.stuck.progress
	if in.wanted > now || queued || advanced {
		in.stuck = standstill{now, progress}
	}
}

// Problem is something that keeps a task from sending results.
type Problem struct {
	Kind  string // the same for as long as the problem lasts
	Text  string
	Since int64 // zero if it may be intended, so that one warning is enough
}

// Problems returns what the task has long been waiting for. Call it after Plan.
func (t *Task) Problems(now int64) (list []Problem) {
	for _, in := range t.Inputs {
		if in.stuck.since > now-StillAfter-t.layout.Plan.ChosenDelay() {
			continue
		}
		why := "its leader does not respond, or a transaction is open in it"
		if in.marks != nil {
			why = fmt.Sprintf("the tasks %v have a backlog, wait for a retry, are being restored, or have no worker",
				in.lagging())
		}
		list = append(list, Problem{Kind: in.TopicPartition.String(), Since: in.stuck.since,
			Text: fmt.Sprintf("records, windows or timers wait until %s is caught up: %s", in.TopicPartition, why)})
	}

	for _, st := range t.StageTasks {
		for _, s := range st.schedules {
			if p, found := s.heldProblem(now); found {
				list = append(list, p)
			}

			active := func(in *Input) bool {
				return in.lastFetchedAt > now-quietAfter || in.readAt < now-quietAfter
			}
			_, wall := s.wallDelay()
			exempt := wall || s.Silent || s.expiry != nil
			if exempt || s.next()+s.Delay > now-quietAfter || slices.ContainsFunc(s.Clock.inputs, active) {
				continue
			}
			list = append(list, Problem{Kind: s.Node.Label, Text: fmt.Sprintf("%s keeps results back, because no "+
				"newer record moves its time past %s. Set Windows.Idle to send them by the clock", s.Node.Label, timeText(s.next()+s.Delay))})
		}
	}
	return list
}
