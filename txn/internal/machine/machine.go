package machine

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Config holds the settings of a Machine. Package txn validates it.
type Config struct {
	ID                            string        // transactional.id
	Timeout                       time.Duration // transaction.timeout.ms
	RetryBackoff, RetryBackoffMax time.Duration // retry.backoff.ms, retry.backoff.max.ms
	Seed                          uint64        // seeds the jitter of backoffs
}

// Machine decides for one session. It belongs to one goroutine at a time.
type Machine struct {
	cfg  Config
	rand backoff.Rand

	state State
	err   *Error // why it is Over

	producerID int64
	epoch      int16
	implicit   bool // transaction.version 2
	bumps      bool // the coordinator supports epoch bumps (InitProducerId v3, brokers from 2.5 on)
	needEpoch  bool // the next transaction needs another epoch
	strayInit  bool // an epoch bump without a response may still be applied
	served     bool // the current epoch has had a transaction

	tx     transaction
	serial uint64
	jobs   []*OffsetJob // offset jobs; the first is in progress
	flush  int          // the number of the newest Flush

	txn   slot
	group slot // the coordinator of the first job's group

	eff Effects
}

// transaction is the state of the transaction that is open or ending.
type transaction struct {
	pending  []client.TopicPartition // to be added, or being added
	groups   map[string]bool         // that were added
	begun    time.Time               // when the coordinator may first have heard of it; zero if it has not
	sure     bool                    // the coordinator certainly knows it
	added    *Request                // the last request that added partitions or a group; see unproven
	flushed  bool
	allowed  bool // CommitAllowed came
	doubt    bool // a commit without a clear response may have been applied
	abortErr error
	fence    *fencing

	// These decide whether the session outlives a timeout before transaction.version 2; see mayOutliveTimeout.
	firstRequest time.Time // when the request was sent that has set begun
	mayHaveEnded bool      // a commit or an abort without a clear response may have been applied
	timedOut     bool      // the coordinator is known to have aborted it, so it needs no EndTxn

	// left is true if a caller has given up the commit while it was in doubt, by a recall or by an abort. No further
	// call need come, so the machine ends the transaction by itself: it neither reopens it nor stays in Doomed.
	left bool
}

// New returns a machine that waits for Started.
func New(cfg Config) *Machine {
	m := &Machine{cfg: cfg, rand: backoff.NewRand(cfg.Seed), producerID: -1, epoch: -1}
	m.txn = slot{who: Coordinator{client.TransactionCoordinator, cfg.ID}, broker: -1}
	m.group = slot{broker: -1}
	return m
}

// never is the deadline that means none.
var never = time.Unix(math.MaxInt32, 0)

// Never reports whether t is the Deadline that means none.
func Never(t time.Time) bool { return !t.Before(never) }

// State returns the session's state.
func (m *Machine) State() State { return m.state }

// Err returns the error that ended the session, or nil.
func (m *Machine) Err() *Error { return m.err }

// Serial is the number of the newest transaction.
func (m *Machine) Serial() uint64 { return m.serial }

// Producer is the producer id and epoch, -1 before the first.
func (m *Machine) Producer() (id int64, epoch int16) { return m.producerID, m.epoch }

// Implicit reports whether the open or next transaction uses transaction.version 2, where leaders add partitions
// implicitly.
func (m *Machine) Implicit() bool { return m.implicit }

// InDoubt reports whether the transaction may be committed already.
func (m *Machine) InDoubt() bool {
	return m.state == Committing && (m.tx.doubt || (m.txn.inFlight != nil && m.txn.inFlight.api == endTxn))
}

// mayCommit reports whether a transaction is open, and can still end with a commit.
func (m *Machine) mayCommit() bool { return m.state == InTransaction || m.state == Committing }

// Air returns the request in flight to the transaction coordinator, or nil.
func (m *Machine) Air() *Request { return m.txn.inFlight }

// Step applies events in order, and returns their effects. Carry those out before the next Step.
func (m *Machine) Step(now time.Time, events ...Event) Effects {
	m.eff = Effects{}
	from := m.state
	reason := ""
	for _, e := range events {
		before := m.state
		m.handle(now, e)
		if m.state != before {
			reason = eventName(e)
		}
	}
	handled := m.state
	m.settle()
	if m.state != handled && len(events) > 0 {
		reason = eventName(events[len(events)-1])
	}
	m.send(now)
	if m.state != from {
		m.eff.Transitions = append(m.eff.Transitions, Transition{From: from, To: m.state, ProducerID: m.producerID, Epoch: m.epoch, Reason: reason, At: now})
	}
	return m.eff
}

// eventName is the name of an event's type.
func eventName(e Event) string { return fmt.Sprintf("%T", e)[len("machine."):] }

// Deadline returns when the driver must step Woke, unless another event comes first.
func (m *Machine) Deadline() time.Time {
	d := never
	for _, s := range []*slot{&m.txn, &m.group} {
		if at := m.wakeAt(s); at.Before(d) {
			d = at
		}
	}
	return d
}

// handle applies one event.
func (m *Machine) handle(now time.Time, e Event) {
	if m.state == Closed {
		return
	}
	switch e := e.(type) {
	case Started:
		if m.state == Uninitialized {
			m.state = Initializing
		}
	case Checked:
		m.checked(e.Implicit)
	case Begun:
		m.begin()
	case CommitAsked:
		if m.state == InTransaction {
			m.state = Committing
			m.tx.flushed = false
			m.tx.allowed = false
			m.eff.Seal = true
			m.requestFlush()
		}
	case CommitAllowed:
		m.tx.allowed = m.state == Committing
	case CommitRecalled:
		m.recall()
	case AbortAsked:
		m.abort(e.Cause)
	case OffsetsGiven:
		m.offsetsGiven(e.Job)
	case OffsetsRecalled:
		m.offsetsRecalled(e.Job, e.Err)
	case Spoiled:
		m.setAbortable(e.Err)
	case PartitionsUsed:
		m.partitionsUsed(now, e.Parts)
	case BatchFailed:
		m.batchFailed(now, &e)
	case Flushed:
		m.tx.flushed = m.tx.flushed || e.Number == m.flush
	case CoordinatorFound:
		m.found(&e)
	case CoordinatorFailed:
		m.notFound(now, &e)
	case Answered:
		m.onResponse(now, &e)
	case Failed:
		m.failed(now, &e)
	case Ended:
		m.close()
	}
}

// checked applies the cluster's transaction.version between transactions. On an upgrade to version 2 it bumps the
// epoch, as Kafka's producer does, because old-style requests may still be in flight.
func (m *Machine) checked(implicit bool) {
	if m.state != Ready {
		return
	}
	upgraded := implicit && !m.implicit
	if upgraded && m.served && m.bumps {
		m.needEpoch = true
	}
	m.implicit = implicit
	if m.needEpoch {
		m.state = Initializing
	}
}

func (m *Machine) begin() {
	if m.state != Ready {
		return
	}
	m.serial++
	m.state, m.served = InTransaction, true
	m.tx = transaction{}
	m.eff.Open = true
}

func (m *Machine) requestFlush() {
	m.flush++
	m.eff.Flush = m.flush
}

// recall handles a commit whose caller has stopped waiting.
func (m *Machine) recall() {
	switch {
	case m.state != Committing:
	case m.tx.fence != nil && !m.mayOutliveTimeout():
		m.setFatal(m.fenceError(nil))
	case m.InDoubt() || m.tx.left:
		m.tx.left = true
		m.eff.Finished = &Finish{Serial: m.serial, Outcome: InDoubt}
	default:
		m.state, m.eff.Unseal = InTransaction, true
	}
}

// abort starts to abort the transaction. If a commit may have been applied already, the abort follows only if the
// coordinator refuses that commit.
func (m *Machine) abort(cause error) {
	if m.InDoubt() {
		m.tx.left = true
		return
	}
	if !m.mayCommit() && m.state != Doomed {
		return
	}
	m.state = Aborting
	m.tx.flushed = false
	m.eff.Drop = cause
	m.dropJobs(cause)
	m.requestFlush()
}

// setAbortable records an abortable error: the open transaction can no longer be committed.
func (m *Machine) setAbortable(err error) {
	if !m.mayCommit() {
		return // Aborting and Doomed have a reason already
	}
	if m.InDoubt() {
		return // an EndTxn may have committed it
	}
	m.state = Doomed
	m.tx.abortErr = err
	m.eff.Doomed, m.eff.Drop = err, err
	m.dropJobs(err)
	if m.tx.left {
		m.abort(err)
	}
}

// setFatal ends the session with a fatal error.
func (m *Machine) setFatal(err *Error) {
	if m.state == Over {
		return
	}
	open := m.mayCommit() || m.state == Doomed || m.state == Aborting
	if open {
		out := Aborted
		if m.InDoubt() {
			out = InDoubt
		}
		m.eff.Finished = &Finish{Serial: m.serial, Outcome: out, Err: err}
		m.eff.Drop = err
	}
	m.state, m.err = Over, err
	m.tx.fence = nil
	m.dropJobs(err)
}

// ErrEnded is the error of a session that the application has closed.
var ErrEnded = errors.New("the session was closed")

func (m *Machine) close() {
	m.setFatal(&Error{Err: ErrEnded})
	m.state = Closed
}

// partitionsUsed queues new partitions for AddPartitionsToTxn, unless their leaders add them implicitly.
func (m *Machine) partitionsUsed(now time.Time, parts []client.TopicPartition) {
	if m.state == Ready || m.state == Initializing || m.state == Over {
		return
	}
	if m.implicit {
		m.reached(now, true)
		return
	}
	if m.mayCommit() {
		m.tx.pending = append(m.tx.pending, parts...)
	}
}

// reached records that the coordinator may know of the transaction, or with sure that it does.
func (m *Machine) reached(now time.Time, sure bool) {
	if m.tx.begun.IsZero() {
		m.tx.begun = now
	}
	m.tx.sure = m.tx.sure || sure
}

// batchFailed handles a failed batch. If it has left a gap in the sequence numbers, the partition needs a new producer
// epoch.
func (m *Machine) batchFailed(now time.Time, e *BatchFailed) {
	err := &Error{Request: apiNames[produce], Hint: hints[e.Code], Err: e.Err}
	if e.Code == errcode.InvalidProducerEpoch { // the coordinator raises the epoch when it aborts a transaction for its age
		err.Err = m.overdue(now, e.Err)
	}

	switch classify(produce, e.Code) {
	case fatal:
		m.setFatal(err)
		return
	case fenced:
		m.fenced(now, e.Code, err.Request, "")
		return
	}
	if !m.implicit && e.Sequenced {
		switch {
		case m.bumps:
			m.needEpoch = true
		case e.InDoubt || sequenceLost[e.Code]:
			err.Hint = "brokers before 2.5 cannot give the session another epoch (KIP-360), " +
				"so it cannot go on after records that may be in the log; make a new session"
			m.setFatal(err)
			return
		}
	}
	m.setAbortable(err)
}

// settle finishes a commit or abort without EndTxn, if the coordinator never heard of the transaction, or has aborted it.
func (m *Machine) settle() {
	switch {
	case m.tx.fence != nil, m.txn.inFlight != nil, !m.tx.begun.IsZero() && !m.tx.timedOut:
	case m.state == Committing && m.readyToEnd():
		m.finish(Committed)
	case m.state == Aborting && m.tx.flushed:
		m.finish(Aborted)
	}
}

// readyToEnd reports whether all records and offsets are acknowledged, and CommitAllowed has come.
func (m *Machine) readyToEnd() bool {
	return m.tx.flushed && m.tx.allowed && len(m.tx.pending) == 0 && len(m.jobs) == 0
}

// finish ends the transaction.
func (m *Machine) finish(out Outcome) {
	var err error
	if out == Aborted {
		err = m.tx.abortErr
	}
	m.eff.Finished = &Finish{Serial: m.serial, Outcome: out, Err: err}
	m.state = Ready
	m.tx = transaction{}
	if m.needEpoch {
		m.state = Initializing
	}
}
