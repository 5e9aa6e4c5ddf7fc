package retry

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

const (
	// alarmAfter is how many records in a row must be given up before that is reported as a problem.
	alarmAfter = 50
	// problemFor is how long that problem lasts after the last failure, or after the last retry is due. Without a limit,
	// a service that is not ready might never get the record that succeeds.
	problemFor = 10 * time.Minute
	// jitter is the share by which a backoff may be shorter, so that retries do not run in lockstep.
	jitter = 0.2
)

// State is what one Run, pipe or task knows beyond single records: how many it has given up since its last success.
// A record is given up when it goes to a retry topic, to the dead-letter topic, or back to the broker.
type State struct {
	Rand    machine.Rand
	lost    series
	history history // only with OutageAfter
}

// series counts the records that were given up in a row.
type series struct {
	records int
	blind   int       // those that are evidence of an outage: they may have been good
	excused int       // those that are no evidence, because their subject is known to be bad
	held    bool      // OutageAfter has kept a record
	waiting bool      // it has kept one since it last let one go
	letGo   time.Time // if waiting: when the next record may be given up
	last    error
	until   time.Time // when it is no problem any more
	alarm   wait.Every
}

// Call is the records of one handler call.
type Call interface {
	Len() int
	// History returns how often a record has failed before, and how many retry topics it has used up.
	History(i int) (attempts, stage int)
	// Key returns a comparable value that is equal for records whose order the form must keep itself, or nil.
	Key(i int) any
	// Place returns where a record comes from, and its key.
	Place(i int) (topic string, partition int32, key []byte, offset int64)
	// Scout is Record.Scout.
	Scout(i int) bool
	// FromTopic is Record.FromTopic.
	FromTopic(i int) bool
}

// Record is what a decision needs to know of a record that has failed.
type Record struct {
	Attempts, Stage int // as in Call.History
	Subject         Subject
	// Scout means that the call only tests a suspected outage. It is not the record's turn to be given up.
	Scout bool
	// FromTopic means that it was read from a retry topic. Stage does not tell: a wait in place may use up a topic, too.
	FromTopic bool

	inCrowd   bool  // its batch has failed as a whole
	overtaken bool  // a later record of its batch has succeeded
	earned    int64 // what is left of the credit for the successes of its batch
}

// Decide returns a decision for each record of a call that has failed. whole is the handler's error. each is nil, or
// has the errors that the handler has named for its records.
func (s *State) Decide(now time.Time, p *Policy, whole Failure, each []Failure, call Call) []Decision {
	s.lost.expire(now)
	n, named := call.Len(), each != nil
	if !named {
		if s.splits(p, whole, call) {
			return slices.Repeat([]Decision{{Action: SplitBatch, Err: whole.Err}}, n)
		}
		each = slices.Repeat([]Failure{whole}, n)
	}
	ahead := 0 // successes that the loop below has yet to reach
	for _, f := range each {
		if f.Err == nil {
			ahead++
		}
	}
	someDone := ahead > 0
	if someDone {
		s.Succeeded()
	}
	before := s.history.credit
	s.history.credit += int64(ahead)
	decisions := make([]Decision, n)
	open := map[any]bool{} // keys with a record that comes again
	for i, f := range each {
		attempts, stage := call.History(i)
		d, key := Decision{Attempts: attempts, Stage: stage}, call.Key(i)
		if f.Err == nil {
			s.Succeeded()
			ahead--
		}
		if f.Err == nil && s.Watching() { // also if the record comes again: its key is not bad
			delete(s.history.subjects, SubjectOf(call.Place(i)))
		}
		switch {
		case f.Unsure:
			d.Action = Alone // at once: a delay may be for the other record, or belong into a retry topic
			open[key] = key != nil
		case named && !f.Down && errors.Is(f.Err, ErrNotTried):
			d.Action = Again
		case open[key] && (named || !p.inPlace(f, attempts, stage)): // to keep its order, it runs after the failed one
			d.Action = Again
		case f.Err != nil:
			d = s.DecideOne(now, p, f, Record{Attempts: attempts, Stage: stage, Subject: SubjectOf(call.Place(i)),
				Scout: call.Scout(i), FromTopic: call.FromTopic(i), inCrowd: !named && n > 1,
				overtaken: ahead > 0, earned: s.history.credit - before})
			if key != nil && d.Action != ToRetryTopic && d.Action != ToDeadLetter {
				open[key] = true
			}
		}
		decisions[i] = d
	}
	if someDone && p.OutageAfter == 0 { // with it, the failures at the end may be the start of an outage
		s.Succeeded()
	}
	return decisions
}

// splits reports whether a batch that has failed as a whole is halved. One bad record must not take the others along.
func (s *State) splits(p *Policy, f Failure, call Call) bool {
	blamesRecord := !f.Down && f.Delay == 0 && !s.holds(p, f)
	if !p.Halve || !blamesRecord || call.Len() == 1 {
		return false
	}
	for i := range call.Len() {
		if attempts, stage := call.History(i); !p.inPlace(f, attempts, stage) {
			return true
		}
	}
	return false
}

// holds reports whether OutageAfter turns a failure into an outage.
func (s *State) holds(p *Policy, f Failure) bool {
	return p.OutageAfter > 0 && s.lost.blind >= p.OutageAfter && !f.Permanent
}

// DecideOne decides for one record that has failed.
func (s *State) DecideOne(now time.Time, p *Policy, f Failure, r Record) Decision {
	s.lost.expire(now)
	parked := Decision{Action: AwaitOutage, Err: f.Err, Attempts: r.Attempts, Stage: r.Stage, Wait: f.Delay}
	switch {
	case f.Down:
		return parked
	case !s.holds(p, f):
		return s.blame(now, p, f, r)
	case s.Due(now) && !r.Scout && !r.inCrowd:
		last := *p
		if !p.Released { // the probes have taken the place of its attempts, and of any other wait in place
			last.Attempts, last.LaterAttempts = 0, 0
			last.Backoff.Most = 0
		}
		d := s.blame(now, &last, f, r)
		d.Suspected = true
		s.lost.waiting, s.lost.letGo = false, now.Add(giveUpEvery)
		return d
	}
	s.lost.hold(now)
	s.lost.note(now, f.Err)
	// The delay may be about this record alone, so it must not keep the others from probing.
	parked.Suspected, parked.Wait = true, min(f.Delay, lastProbe)
	return parked
}

// blame counts an attempt of a record.
func (s *State) blame(now time.Time, p *Policy, f Failure, r Record) Decision {
	d := p.route(f, r.Attempts, r.Stage)
	if d.Action == RetryAt && d.Wait == 0 {
		exact := p.Backoff.Exact(d.Attempts)
		d.Wait = exact - time.Duration(float64(exact)*jitter*s.Rand.Float64())
	}
	evidence := !f.Permanent && !r.FromTopic // a retry topic collects the bad records
	excused := false
	if evidence && p.OutageAfter > 0 && !r.inCrowd {
		s.history.sweep(now)
		_, seen := s.history.subjects[r.Subject]
		counted := seen && p.Released && r.Attempts > 0 // at its first release
		bad := s.history.failed(now, r)
		excused = bad && !counted && s.lost.excused < maxExcused
		evidence = !excused && !counted
	}
	released := d.Action == RetryAt && p.Released
	if released || d.Action == ToRetryTopic || d.Action == ToDeadLetter {
		s.lost.records++
		if evidence {
			s.lost.blind++
		}
		if excused {
			s.lost.excused++
			s.history.credit--
		}
		s.lost.note(now.Add(d.Wait), f.Err)
	}
	return d
}

// Holding reports whether an outage is suspected.
func (s *State) Holding() bool { return s.lost.held }

// Due reports whether a suspected outage lets the next record go that fails.
func (s *State) Due(now time.Time) bool { return s.lost.waiting && !now.Before(s.lost.letGo) }

// hold notes that a record waits. Time in which none has waited does not count towards letGo, except for the pause
// between two probes. Otherwise the first failure after a quiet time would be the last of its record.
func (l *series) hold(now time.Time) {
	earliest := now.Add(giveUpEvery - lastProbe)
	switch {
	case !l.held:
		l.letGo = now.Add(giveUpEvery)
	case !l.waiting && l.letGo.Before(earliest):
		l.letGo = earliest
	}
	l.held, l.waiting = true, true
}

// expire drops the evidence of an outage when it is too old to say anything about the next failure.
func (l *series) expire(now time.Time) {
	if now.After(l.until) {
		l.blind = 0
		l.held, l.waiting = false, false
	}
}

func (l *series) note(next time.Time, err error) {
	l.last = err
	if until := next.Add(problemFor); until.After(l.until) {
		l.until = until
	}
}

// Succeeded records that the handler has finished a record.
func (s *State) Succeeded() {
	if s.lost.held {
		s.history.excuse()
	}
	s.lost = series{}
}

// Mark returns a value for Handled. Take it before the handler is called.
func (s *State) Mark() uint64 { return s.history.failures }

// Handled is Succeeded for the forms that have OutageAfter.
func (s *State) Handled(now time.Time, mark uint64, subject Subject) {
	s.Succeeded()
	s.history.refuted = max(s.history.refuted, mark)
	s.history.credit++
	delete(s.history.subjects, subject)
	s.history.sweep(now)
}

// Watching reports whether Handled does more than Succeeded.
func (s *State) Watching() bool { return len(s.history.subjects) > 0 }

// Failing reports whether Succeeded would change anything.
func (s *State) Failing() bool { return s.lost.records > 0 }

// Problem describes a long series of records that were given up. It returns "" if there is none.
func (s *State) Problem(now time.Time) string {
	l := &s.lost
	const text = "the handler has failed for %d records in a row, without a success; %s; the last error: %v"
	switch {
	case now.After(l.until):
	case l.held:
		return fmt.Sprintf(text, l.records, "further records wait as in an outage (OutageAfter)", l.last)
	case l.records >= alarmAfter:
		return fmt.Sprintf(text, l.records, "they are dead letters, or wait for a retry", l.last)
	}
	return ""
}

// Alarm returns the Problem when it begins, and then once a minute. Otherwise it returns "".
func (s *State) Alarm(now time.Time) string {
	long := s.lost.held || s.lost.records >= alarmAfter
	if long && s.lost.alarm.Due(now, warnEvery) {
		return s.Problem(now)
	}
	return ""
}

// Summary is what the decisions about the records of one call mean for the call as a whole.
type Summary struct {
	// Wait is the backoff before the unfinished records come again.
	Wait time.Duration
	// Asked means that the handler has chosen that wait, with RetryAfter.
	Asked bool
	// Down is set if they wait for another system instead. Delay and Suspected are as in Decision.
	Down      error
	Delay     time.Duration
	Suspected bool
	// Conclusive means that the call shows whether the other system is up. It does not if no record was tried.
	Conclusive bool
}

// Summarize folds the decisions about one call.
func Summarize(decisions []Decision) (s Summary) {
	skipped := false
	for _, d := range decisions {
		if d.Suspected && s.Down == nil { // also if the record is given up: that does not end the outage
			s.Down, s.Suspected = d.Err, true
		}
		switch d.Action {
		case Again, Alone:
			skipped = true
		case AwaitOutage:
			if s.Down == nil {
				s.Down, s.Suspected = d.Err, d.Suspected
			}
			s.Delay = max(s.Delay, d.Wait)
		case RetryAt:
			if d.Wait >= s.Wait {
				s.Wait, s.Asked = d.Wait, Classify(d.Err).Delay > 0
			}
			s.Conclusive = true
		case Done:
			s.Conclusive = true
		}
	}
	s.Conclusive = s.Conclusive || !skipped
	return s
}
