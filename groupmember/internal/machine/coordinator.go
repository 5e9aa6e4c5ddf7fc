package machine

import (
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// coordinatorLost abandons the requests in flight, and looks for the coordinator again. The membership stays; the next
// heartbeat shows whether the new coordinator knows it.
func (m *Member) coordinatorLost(now time.Time, reason string) {
	m.coordinator, m.reason = -1, reason
	m.inFlight = [kinds]*Request{kindLeave: m.inFlight[kindLeave]}
	m.retry(now)
	m.sessionsRestarted()
	m.rules.interrupted()
}

// retry counts a failure, and starts the backoff before the next request.
func (m *Member) retry(now time.Time) {
	m.failures++
	m.retryAt = now.Add(m.backoff.After(m.failures, &m.rand))
}

// afterBackoff returns t, or the end of the backoff if that is later.
func (m *Member) afterBackoff(t time.Time) time.Time {
	if t.Before(m.retryAt) {
		return m.retryAt
	}
	return t
}

// resetBackoff resets the backoff after a success.
func (m *Member) resetBackoff() { m.failures, m.retryAt = 0, time.Time{} }

func (m *Member) coordinatorFailed(now time.Time, ev CoordinatorFailed, eff *Effects) {
	m.finding = false
	if ev.Final {
		m.end(m.refused("FindCoordinator", ev.Err, ""), ErrLost, eff)
		return
	}
	m.retry(now)
}

// failed handles a request that got no response.
func (m *Member) failed(now time.Time, ev Failed, eff *Effects) {
	switch {
	case ev.Request.kind == kindLeave && ev.Final:
		m.left(eff)
	case ev.Request.kind == kindLeave:
		m.onLeaveResponse(now, errcode.CoordinatorNotAvailable, eff)
	case ev.Unsupported && m.fallBack():
	case ev.Final || ev.Unsupported:
		err := m.refused(ev.Request.Body.Key().String(), ev.Err, "")
		if ev.Unsupported && m.generation.Protocol == Consumer {
			err.Hint = hints[errcode.UnsupportedVersion]
		}
		m.end(err, ErrLost, eff)
	default:
		m.coordinatorLost(now, "coordinator does not respond")
	}
}

// fallBack switches to the classic protocol if group.protocol is auto and the member has not joined yet. It reports
// whether it did.
func (m *Member) fallBack() bool {
	if m.cfg.Protocol != Auto || m.generation.Protocol != Consumer || m.generation.ID != NoGeneration {
		return false
	}
	m.inFlight = [kinds]*Request{}
	m.reason = "the group does not speak the consumer protocol"
	m.useClassic()
	return true
}

// refused builds the error that ends the member, with a hint.
func (m *Member) refused(op string, err error, text string) *GroupError {
	code, _ := err.(errcode.Code)
	hint := hints[code]
	if code == errcode.TopicAuthorizationFailed && len(m.topics) > 0 { // the response names no topic
		hint += ": " + strings.Join(m.topics, ", ")
	}
	return &GroupError{Group: m.cfg.GroupID, Op: op, Text: text, Hint: hint, Err: err}
}

// handleCommonError handles the error codes that mean the same in all responses.
func (m *Member) handleCommonError(now time.Time, req *Request, code errcode.Code, text *string, eff *Effects) {
	switch {
	case code == errcode.NotCoordinator || code == errcode.CoordinatorNotAvailable:
		m.coordinatorLost(now, "coordinator moved")
	case code == errcode.FencedInstanceId:
		m.end(m.refused(req.Body.Key().String(), fmt.Errorf("%w (%w)", ErrFenced, code), ""), ErrFenced, eff)
	case code == errcode.CoordinatorLoadInProgress:
		m.sessionsRestarted()
		m.retry(now)
	case code.Retriable() || code == errcode.UnknownServerError: // throttled, a broker in trouble
		m.retry(now)
	default:
		m.end(m.refused(req.Body.Key().String(), code, orEmpty(text)), ErrLost, eff)
	}
}
