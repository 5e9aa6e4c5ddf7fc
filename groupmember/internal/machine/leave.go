package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// leaveTimeout limits how long a leaving member tries to reach the coordinator. If it cannot, the coordinator notices
// when the session expires.
const leaveTimeout = 5 * time.Second

// depart advances an orderly leave: revoke all partitions, send the leave request, end. It returns false while
// heartbeats must continue.
func (m *Member) depart(now time.Time, eff *Effects) bool {
	if m.inFlight[kindLeave] != nil {
		if !now.Before(m.leaveBy) {
			m.left(eff)
		}
		return true
	}
	if m.revoking == nil && len(m.owned) > 0 {
		m.revoke(m.owned, eff)
	}
	if m.revoking != nil {
		return false
	}
	req := m.rules.leaveRequest(m.stay)
	if m.leaveBy.IsZero() {
		m.leaveBy = now.Add(min(leaveTimeout, m.cfg.heartbeatTimeout()))
	}
	worthLookup := m.generation.ID != NoGeneration && now.Before(m.leaveBy)
	switch {
	case req == nil || (m.coordinator < 0 && !worthLookup):
		m.left(eff)
	case m.coordinator < 0:
		return false // the coordinator is being looked up
	default:
		m.send(now, req, eff)
	}
	return true
}

// onLeaveResponse handles the response to the leave request. If the coordinator has moved, it tries again while there is time.
func (m *Member) onLeaveResponse(now time.Time, code errcode.Code, eff *Effects) {
	again := code == errcode.NotCoordinator || code == errcode.CoordinatorNotAvailable || code == errcode.CoordinatorLoadInProgress
	if again && m.leaving && now.Before(m.leaveBy) {
		m.coordinatorLost(now, "coordinator moved")
		return
	}
	m.left(eff)
}

// left ends a leaving member, after its leave request has succeeded or was given up.
func (m *Member) left(eff *Effects) {
	if m.leaving {
		m.end(nil, ErrClosed, eff)
	}
}

// stall leaves the group because the owner has stopped processing. The partitions are lost at once, since the owner
// could not confirm a revocation.
func (m *Member) stall(now time.Time, eff *Effects) {
	if m.stalled || m.leaving || !m.started {
		return
	}
	req := m.rules.leaveRequest(m.cfg.InstanceID != "" && !m.rules.blocksRebalance()) // a static member stays, since its return starts no rebalance
	if req != nil && m.coordinator >= 0 {
		m.send(now, req, eff)
	}
	m.inFlight = [kinds]*Request{} // do not wait for any response
	m.lose(ErrStalled, "nothing was processed within max.poll.interval.ms", eff)
	m.stalled = true
	if m.generation.Protocol == Classic {
		m.generation.MemberID = ""
	}
}

// end ends the member permanently. cause is the reason for its lost partitions.
func (m *Member) end(err, cause error, eff *Effects) {
	m.lose(cause, "ended", eff)
	m.inFlight = [kinds]*Request{}
	m.ended = true
	eff.Ended = true
	eff.Err = err
	if err != nil {
		m.reason = err.Error()
	}
}
