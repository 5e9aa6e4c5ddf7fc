package writing

import (
	"cmp"
	"slices"
	"time"
)

// transaction is the one that is open.
type transaction struct {
	calls []*Call // also those whose callers have left
	kind  kind    // of its first call
	bytes int64
	limit int64 // of the last Take
	full  bool
	stage stage
}

type stage uint8

const (
	open        stage = iota
	interrupted       // the driver has yet to report whether it can still commit
	inDoubt           // its commit may have reached the coordinator
	aborting          // it will never commit
)

// kind says which calls may share a transaction. Calls for a topic that refuses all records stay among themselves.
// Otherwise each transaction would be aborted for as long as an ACL is missing.
type kind struct {
	group   int
	refused string
}

func (m *Machine) kindOf(c *Call) kind {
	for _, to := range c.Targets {
		if m.refused[to.Topic] != nil {
			return kind{c.group, to.Topic}
		}
	}
	return kind{group: c.group}
}

// Take moves calls from the queue to the transaction, up to a total of limit bytes. The first may be larger.
func (m *Machine) Take(limit int64) []*Call {
	tx := m.tx
	if tx.stage != open || tx.full || len(m.queue) == 0 {
		return nil
	}
	had := len(tx.calls)
	if had == 0 {
		tx.kind = m.kindOf(m.queue[0])
	}
	tx.limit = limit
	m.queue = slices.DeleteFunc(m.queue, func(c *Call) bool {
		if tx.full || m.kindOf(c) != tx.kind {
			return false
		}
		tx.full = len(tx.calls) > 0 && tx.bytes+c.Bytes > limit
		if !tx.full {
			c.place = inTransaction
			tx.calls = append(tx.calls, c)
			tx.bytes += c.Bytes
		}
		return !tx.full
	})
	return slices.Clip(tx.calls[had:])
}

// InDoubt reports that the commit may have reached the coordinator, and has no response yet.
func (m *Machine) InDoubt() { m.reach(inDoubt, leaving, Unknown) }

// Aborting reports that the transaction will never commit. Failed follows when the abort is over.
func (m *Machine) Aborting() { m.reach(aborting, canceled, NotWritten) }

// reach gives the callers that are at least that impatient their outcome.
func (m *Machine) reach(s stage, least patience, out Outcome) {
	m.tx.stage = s
	for _, c := range m.tx.calls {
		if c.place == inTransaction && c.patience >= least {
			m.finish(c, out, nil)
		}
	}
}

// Committed reports that the transaction is committed.
func (m *Machine) Committed() {
	tx := m.tx
	m.tx = nil
	m.sessions[m.last].state = ready
	if len(tx.calls) == 0 { // its callers had left before Take, so no broker has seen it
		return
	}
	m.failures, m.interrupted = 0, false
	m.trouble = trouble{}
	for _, c := range tx.calls {
		for _, to := range c.Targets {
			delete(m.refused, to.Topic)
			delete(m.unavailable, to)
		}
		if c.place == inTransaction {
			m.finish(c, Committed, nil)
		}
	}
}

// Failure says why a transaction has not committed.
type Failure struct {
	Cause Cause
	Err   error

	Rejected map[*Call]error  // calls with a record that was rejected
	Refused  map[string]error // topics that refuse all records, as without an ACL
	Missing  map[Target]bool  // their topic was deleted, or their partition has no leader
	Oversize []Oversize       // of the rejected records, if their size alone decides

	// Blocked says that the session can begin no transaction until a partition takes its marker, which may take hours. It
	// is prepared only after that. Stalled has the topics whose partitions have refused the records, if any.
	Blocked bool
	Stalled map[string]error
}

// Cause is the kind of a failure.
type Cause uint8

// The causes of a failure.
const (
	Passing     Cause = iota // an outage, or the end of the session
	TimedOut                 // the transaction took too long
	Interrupted              // see Effects.Interrupt
	Records                  // some of its records; the Failure may not know which
	Permanent                // no transaction can succeed
	Undecided                // the session has ended, and will never learn whether its commit has succeeded
)

// Failed reports that the transaction is over, and is not known to be committed.
func (m *Machine) Failed(now time.Time, f Failure) {
	tx := m.tx
	m.tx = nil
	m.noteFailure(now, &f)
	if m.stopped == nil {
		m.prepare(m.last)
	}

	var again []*Call
	for _, c := range tx.calls {
		if c.place != inTransaction {
			continue
		}
		if out, err := m.judge(tx, c, &f); out != 0 {
			m.finish(c, out, err)
		} else {
			again = append(again, c)
		}
	}
	m.requeue(again, &f)

	m.queue = slices.DeleteFunc(m.queue, func(c *Call) bool {
		if f.lacksTargetOf(c) { // it would stall another transaction
			m.finish(c, Returned, nil)
		}
		return c.place == outside || m.turnsAway(now, c)
	})
}

func (m *Machine) noteFailure(now time.Time, f *Failure) {
	switch f.Cause {
	case Interrupted:
		m.interrupted = true
	case Records: // the next transaction lacks the cause, so a backoff would gain nothing
	default:
		m.failures++
		m.trouble.note(now, f.Err)
	}
	for topic, err := range f.Refused {
		m.refused.note(topic, now, err)
	}
	for _, o := range f.Oversize {
		m.noteOversize(now, o)
	}
	if f.Blocked {
		m.block(f.Stalled)
	}
}

// mostTimeouts is how often a call that exceeds the limit of bytes may time out. The first time may be an outage.
// After that it is too large for the link, and each attempt would hold up all other calls.
const mostTimeouts = 2

// judge returns the result of a call whose transaction has failed, or zero if it is to be written again.
func (m *Machine) judge(tx *transaction, c *Call, f *Failure) (Outcome, error) {
	if f.Cause == Undecided {
		return Unknown, f.Err
	}
	if err := f.errorOf(c); err != nil {
		return NotWritten, err
	}

	alone := len(tx.calls) == 1
	if alone && f.Cause == TimedOut && c.Bytes > tx.limit {
		c.timeouts++
	}
	isCause := (alone && f.namesNoRecords()) || c.timeouts == mostTimeouts
	switch {
	case isCause || f.Cause == Permanent:
		return NotWritten, f.Err
	case m.stopped != nil:
		return NotWritten, m.stopped
	case c.patience != waits:
		return NotWritten, nil
	}
	return 0, nil
}

// splitAfter is the number of aborts after which calls are split even if each abort names a cause. Brokers may name only
// one of many bad records, and all calls would be written again for each.
const splitAfter = 3

// requeue puts the calls of an aborted transaction first, in one or two groups of their own.
func (m *Machine) requeue(calls []*Call, f *Failure) {
	if len(calls) == 0 {
		return
	}
	splits := f.namesNoRecords() || (f.Cause == Records && calls[0].aborts+1 >= splitAfter)
	m.groups++
	for i, c := range calls {
		if splits && i == (len(calls)+1)/2 {
			m.groups++
		}
		if f.Cause == Records {
			c.aborts++
		}
		c.place, c.group = queued, m.groups
	}
	m.queue = append(calls, m.queue...)
}

// errorOf returns why a call's own records have failed, or nil.
func (f *Failure) errorOf(c *Call) error {
	err := f.Rejected[c]
	for _, to := range c.Targets {
		err = cmp.Or(err, f.Refused[to.Topic])
	}
	return err
}

func (f *Failure) lacksTargetOf(c *Call) bool {
	return slices.ContainsFunc(c.Targets, func(to Target) bool { return f.Missing[to] })
}

// namesNoRecords reports whether records are the cause, but it is not known which.
func (f *Failure) namesNoRecords() bool {
	return f.Cause == Records && len(f.Rejected)+len(f.Refused)+len(f.Missing)+len(f.Stalled) == 0
}
