package machine

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// sequenceLost has the error codes after which a partition needs a new producer epoch.
var sequenceLost = map[errcode.Code]bool{
	errcode.OutOfOrderSequenceNumber: true, errcode.UnknownProducerId: true, errcode.InvalidProducerEpoch: true,
}

// finishRequest marks a request as finished, and returns its coordinator's slot. It returns nil for an abandoned request.
func (m *Machine) finishRequest(r *Request) *slot {
	for _, s := range []*slot{&m.txn, &m.group} {
		if s.inFlight == r {
			s.inFlight = nil
			return s
		}
	}
	return nil
}

// onResponse dispatches a coordinator's response.
func (m *Machine) onResponse(now time.Time, e *Answered) {
	if m.finishRequest(e.Request) == nil || m.state == Over {
		return
	}
	switch resp := e.Response.(type) {
	case *message.InitProducerIdResponse:
		m.onInitResponse(now, e, resp)
	case *message.AddPartitionsToTxnResponse:
		m.onAddPartitionsResponse(now, e, resp)
	case *message.AddOffsetsToTxnResponse:
		m.onAddOffsetsResponse(now, e, resp)
	case *message.TxnOffsetCommitResponse:
		if m.current(e.Request.job) {
			m.onOffsetsResponse(now, e, resp)
		}
	case *message.EndTxnResponse:
		m.onEndTxnResponse(now, e, resp)
	case *message.DescribeTransactionsResponse:
		m.described(now, e, resp)
	}
}

// current reports whether job is the offset job in progress.
func (m *Machine) current(job *OffsetJob) bool { return len(m.jobs) > 0 && m.jobs[0] == job }

// refused carries out the action for an error code: retry, find the coordinator, abortable error or fatal error.
func (m *Machine) refused(now time.Time, s *slot, v action, code errcode.Code, e *Answered) {
	err := e.errorFor(code, code)
	switch v {
	case retry, retrySoon:
		s.trouble = err
		m.backOff(now, s, v)
	case moved:
		s.broker, s.trouble = -1, err
		m.backOff(now, s, v)
	case abortable, stale:
		m.setAbortable(err)
	case bump:
		if !m.bumps && !m.implicit {
			m.setFatal(err)
			return
		}
		m.needEpoch = true
		m.setAbortable(err)
	case fenced:
		m.fenced(now, code, err.Request, err.Broker)
	case fatal:
		m.setFatal(err)
	}
}

func (m *Machine) onInitResponse(now time.Time, e *Answered, resp *message.InitProducerIdResponse) {
	if m.state != Initializing {
		return
	}
	code := errcode.Code(resp.ErrorCode)
	if v := classify(initProducerID, code); v != success {
		m.refused(now, &m.txn, v, code, e)
		return
	}
	m.txn.reset()
	m.producerID, m.epoch = resp.ProducerId, resp.ProducerEpoch
	m.bumps = e.Version >= epochInitProducerID
	m.served = false
	m.needEpoch = m.strayInit
	if !m.needEpoch {
		m.state = Ready
	}
	m.strayInit = false
}

// PartitionError says which partition the coordinator has refused to add to a transaction.
type PartitionError struct {
	client.TopicPartition
	Code errcode.Code
}

// Error names the partition and the code.
func (e *PartitionError) Error() string {
	return fmt.Sprintf("%s-%d: %v", e.Topic, e.Partition, e.Code)
}

// Unwrap returns the code.
func (e *PartitionError) Unwrap() error { return e.Code }

// onAddPartitionsResponse handles an AddPartitionsToTxn response. Versions before 4 add all partitions or none.
func (m *Machine) onAddPartitionsResponse(now time.Time, e *Answered, resp *message.AddPartitionsToTxnResponse) {
	worst := success
	code := errcode.None
	var where client.TopicPartition
	for _, t := range resp.ResultsByTopicV3AndBelow {
		for _, p := range t.ResultsByPartition {
			c := errcode.Code(p.PartitionErrorCode)
			v := classify(addPartitions, c)
			if v > worst || (v == worst && code == errcode.OperationNotAttempted) {
				worst = v
				code = c
				where = client.TopicPartition{Topic: t.Name, Partition: p.PartitionIndex}
			}
		}
	}
	if e.Request.confirms {
		m.confirmed(now, e, worst, code)
		return
	}
	switch worst {
	case success:
	case abortable: // the error names the partition
		m.setAbortable(e.errorFor(code, &PartitionError{where, code}))
		return
	default:
		m.refused(now, &m.txn, worst, code, e)
		return
	}
	m.txn.reset()
	m.reached(now, true)
	isAdded := func(tp client.TopicPartition) bool { return slices.Contains(e.Request.parts, tp) }
	m.tx.pending, m.tx.added = slices.DeleteFunc(m.tx.pending, isAdded), e.Request
	if m.mayCommit() {
		m.eff.Enlisted = append(m.eff.Enlisted, e.Request.parts...)
	}
}

func (m *Machine) onAddOffsetsResponse(now time.Time, e *Answered, resp *message.AddOffsetsToTxnResponse) {
	code := errcode.Code(resp.ErrorCode)
	v := classify(addOffsets, code)
	if e.Request.confirms {
		m.confirmed(now, e, v, code)
		return
	}
	if v == success {
		m.txn.reset()
		m.reached(now, true)
		if m.tx.groups == nil {
			m.tx.groups = map[string]bool{}
		}
		m.tx.groups[e.Request.job.Group], m.tx.added = true, e.Request
		return
	}
	if !m.current(e.Request.job) && v < fenced {
		return // the job was recalled, so the transaction is abortable already
	}
	m.refused(now, &m.txn, v, code, e)
}

// onEndTxnResponse handles an EndTxn response.
func (m *Machine) onEndTxnResponse(now time.Time, e *Answered, resp *message.EndTxnResponse) {
	if m.state != Committing && m.state != Aborting {
		return
	}
	code := errcode.Code(resp.ErrorCode)
	commit := e.Request.Commit()
	v := classify(endTxn, code)
	m.tx.doubt = m.tx.doubt || (commit && mayBeWritten(code))
	m.tx.mayHaveEnded = m.tx.mayHaveEnded || mayBeWritten(code)
	switch {
	case v == success:
		m.txn.reset()
		if resp.ProducerId >= 0 && e.Version >= implicitEndTxn {
			m.producerID, m.epoch = resp.ProducerId, resp.ProducerEpoch
			m.needEpoch = false
		}
		if commit {
			m.finish(Committed)
		} else {
			m.noteLateRequest(m.unproven(e.Request.Broker)) // if it is still open, the epoch bump aborts it
			m.finish(Aborted)
		}
	case !commit && code == errcode.InvalidTxnState && !m.tx.sure:
		m.txn.reset()
		m.needEpoch = m.needEpoch || m.bumps // the request that would have begun it has not arrived, but still may
		m.finish(Aborted)
	case !commit && v == bump && m.bumps:
		m.txn.reset()
		m.needEpoch = true
		m.finish(Aborted) // the coordinator does not know of it any more
	case v == abortable && (!commit || m.tx.doubt):
		m.backOff(now, &m.txn, retry)
	case v == bump && commit && m.tx.doubt:
		m.setFatal(e.errorFor(code, code))
	case commit && code == errcode.InvalidTxnState:
		m.tx.doubt = false // if an earlier attempt had committed, this one would have succeeded
		if m.implicit {
			// The coordinator has aborted it already. An explicit abort returns the epoch for the next transaction.
			m.setAbortable(e.errorFor(code, m.overdue(now, code)))
			return
		}
		m.setFatal(e.errorFor(code, code))
	default:
		m.refused(now, &m.txn, v, code, e)
	}
}

// overdue adds ErrTimedOut to err if, by the local clock, the transaction was open for too long.
func (m *Machine) overdue(now time.Time, err error) error {
	if open := m.openFor(now); !m.tx.begun.IsZero() && open >= m.cfg.Timeout {
		return fmt.Errorf("%w: %w", timedOut(open), err)
	}
	return err
}

func timedOut(open time.Duration) error {
	return fmt.Errorf("%w (it was for %s)", ErrTimedOut, open.Round(time.Millisecond))
}

// ErrTimedOut is the cause when the coordinator aborted a transaction that took too long.
var ErrTimedOut = errors.New("transaction was open for longer than transaction.timeout.ms")

// failed handles a request that got no response. The state still calls for the request, so it is sent again.
func (m *Machine) failed(now time.Time, e *Failed) {
	r := e.Request
	s := m.finishRequest(r)
	if s == nil || m.state == Over {
		return
	}
	if final := e.Final || e.Unsupported; r.api == describe && (final || !m.mayOutliveTimeout()) {
		m.setFatal(m.fenceError(nil))
		return
	}
	if e.Written {
		m.noteLateRequest(r.api != initProducerID)
		switch r.api {
		case initProducerID:
			m.strayInit = r.MinVersion > 0
		case endTxn:
			m.tx.doubt = m.tx.doubt || r.Commit()
			m.tx.mayHaveEnded = true
		case addPartitions, addOffsets:
			m.reached(now, false)
		}
	}
	switch {
	case e.Unsupported:
		m.unsupported(r, e.Err)
	case e.Final:
		m.setFatal(&Error{Request: apiNames[r.api], Err: e.Err})
	default:
		s.trouble = e.Err
		s.broker = -1 // the connection may have ended because the coordinator moved
		m.backOff(now, s, retry)
	}
}

// noteLateRequest schedules an epoch bump if a request could still be applied late. See the package comment.
func (m *Machine) noteLateRequest(could bool) {
	if could && !m.implicit && m.bumps {
		m.needEpoch = true
	}
}

// unsupported handles a request that the broker is too old for. For TxnOffsetCommit only the transaction fails, since
// the application can commit without a generation.
func (m *Machine) unsupported(r *Request, err error) {
	out := &Error{Request: apiNames[r.api], Err: err}
	switch r.api {
	case commitOffsets:
		out.Hint = TooOldToFence
		m.setAbortable(out)
		return
	case initProducerID:
		out.Hint = "transactions need brokers from 0.11 on, another epoch for the same session those from 2.5 on"
	case addPartitions, addOffsets, endTxn:
		out.Hint = "the cluster has no transactions; use a cluster or a service tier that has them"
	}
	m.setFatal(out)
}
