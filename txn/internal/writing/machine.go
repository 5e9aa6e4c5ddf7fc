package writing

import (
	"slices"
	"time"
)

const (
	// usualSessions take turns. A coordinator refuses a session's next transaction until it has written the markers of
	// the last one, and the other session's transaction fills that time.
	usualSessions = 2
	// Sessions includes the spare ones. A partition that stops taking writes can block the markers of both usual sessions,
	// and the transaction of a third.
	Sessions = 4
)

// Machine decides for one Writer. The zero value is ready. It belongs to one goroutine at a time.
type Machine struct {
	queue    []*Call // calls of aborted transactions first
	calls    int     // those without a result
	groups   int     // the number of the newest group
	sessions [Sessions]session
	spares   int          // in use
	last     int          // the session of the newest transaction
	tx       *transaction // nil between two

	failures    int  // transactions and starts that have failed in a row, through no fault of a call
	interrupted bool // the last transaction was aborted for a caller that has left
	stopped     error

	trouble     trouble
	refused     troubles[string] // topics that have refused all records, until a commit includes them
	unavailable troubles[Target] // partitions for which calls wait outside the machine, likewise
	tooLarge    map[string]sizeLimit

	eff Effects
}

type session struct {
	state   sessionState
	refusal error // why its last start has failed, if a retry cannot help

	// A blocked session waits for a marker. Until it is prepared, calls for the topics that have caused that stay outside.
	isBlocked bool
	stalled   map[string]error
}

func (m *Machine) inUse() []session { return m.sessions[:usualSessions+m.spares] }

type sessionState uint8

const (
	down sessionState = iota
	preparing
	ready
	writing
)

// Effects is what the driver must do.
type Effects struct {
	Results []Result
	// Prepare has the sessions that must start, or recover from a failure. Each reports Prepared or PrepareFailed.
	Prepare []Prepare
	// Begin says that Session must begin a transaction. That calls Take until it gets no more, and reports its end.
	Begin   bool
	Session int
	// Interrupt says that the transaction must report Aborting or InDoubt at once, unless it has ended.
	Interrupt bool
}

// Prepare orders a session to get ready, after the backoff for that number of failures.
type Prepare struct{ Session, Failures int }

// Effects returns the effects of the events since its last call.
func (m *Machine) Effects() Effects {
	m.schedule()
	eff := m.eff
	m.eff = Effects{}
	return eff
}

// schedule starts what the queue needs. No call waits for company: calls gather while a transaction is open.
func (m *Machine) schedule() {
	if len(m.queue) == 0 {
		return
	}
	for n, s := range m.inUse() {
		if s.state == down {
			m.prepare(n)
		}
	}
	for i := 1; i <= Sessions && m.tx == nil; i++ {
		if n := (m.last + i) % Sessions; m.sessions[n].state == ready {
			m.sessions[n].state = writing
			m.last, m.tx = n, &transaction{}
			m.eff.Begin, m.eff.Session = true, n
		}
	}
}

func (m *Machine) prepare(n int) {
	m.sessions[n].state = preparing
	m.eff.Prepare = append(m.eff.Prepare, Prepare{Session: n, Failures: m.failures})
}

// Prepared reports that a session can begin a transaction.
func (m *Machine) Prepared(n int) { m.sessions[n] = session{state: ready} }

// PrepareFailed reports that a session has not started. final says that a retry cannot help, as with a missing ACL.
// If that is so for all sessions, the waiting calls fail. The next call tries again, since the cause may be mended.
func (m *Machine) PrepareFailed(now time.Time, n int, err error, final bool) {
	s := &m.sessions[n]
	if s.isBlocked && !final && m.stopped == nil { // calls outside the queue may wait for it
		m.prepare(n)
		return
	}
	m.failures++
	m.trouble.note(now, err)
	*s = session{state: down}
	if final {
		s.refusal = err
	}
	mayWork := func(s session) bool { return s.refusal == nil }
	if !slices.ContainsFunc(m.inUse(), mayWork) {
		m.failQueued(err)
	}
}

// Join adds a call to the queue.
func (m *Machine) Join(now time.Time, c *Call) {
	m.calls++
	c.place, c.group = queued, 0
	if !m.turnsAway(now, c) {
		m.queue = append(m.queue, c)
	}
	if m.stopped != nil {
		m.failQueued(m.stopped)
	}
}

// Calls returns the number of calls without a result.
func (m *Machine) Calls() int { return m.calls }

// Session returns the session of the newest transaction.
func (m *Machine) Session() int { return m.last }

// Cancel reports that a caller wants to give up. A call whose records may still commit gets no result yet, because its
// transaction usually ends within moments. If that takes too long, the caller reports Leave.
func (m *Machine) Cancel(now time.Time, c *Call) {
	m.trouble.persist(now)
	c.patience = max(c.patience, canceled)
	switch {
	case c.place == queued:
		i := slices.Index(m.queue, c)
		m.queue = slices.Delete(m.queue, i, i+1)
		m.finish(c, NotWritten, nil)
	case c.place == inTransaction && m.tx.stage == aborting:
		m.finish(c, NotWritten, nil)
	}
}

// Leave reports that a caller waits no longer. stalled says that the transaction waits for a broker that reports an error.
//
// Only an abort gives the caller a certain result, and the other calls are then written again. But on a slow cluster,
// each transaction may have such a caller. So one that makes progress is not aborted right after another.
func (m *Machine) Leave(now time.Time, c *Call, stalled bool) {
	m.Cancel(now, c)
	if c.place != inTransaction {
		return
	}
	c.patience = leaving
	tx := m.tx
	isWanted := slices.ContainsFunc(tx.calls, func(c *Call) bool { return c.patience == waits })
	mustCommit := m.interrupted && isWanted && !stalled
	switch {
	case tx.stage == interrupted:
	case tx.stage == inDoubt || mustCommit:
		m.finish(c, Unknown, nil)
	default:
		tx.stage, m.eff.Interrupt = interrupted, true
	}
}

// Stop fails the calls that wait, and all later ones. The driver ends the open transaction, whose calls are not
// written again.
func (m *Machine) Stop(cause error) {
	m.stopped = cause
	m.failQueued(cause)
}

func (m *Machine) failQueued(err error) {
	for _, c := range m.queue {
		m.finish(c, NotWritten, err)
	}
	m.queue = nil
}

func (m *Machine) finish(c *Call, out Outcome, err error) {
	m.calls--
	c.place = outside
	m.eff.Results = append(m.eff.Results, Result{Call: c, Outcome: out, Err: err})
}
