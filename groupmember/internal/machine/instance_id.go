package machine

import "time"

// awaitInstanceID handles a refusal because another member has this member's instance id. A killed process keeps the
// id until its session expires, so the member asks again for that long. patience is a session and one
// heartbeat interval. It reports false once the other member has outlived that, and so is alive.
func (m *Member) awaitInstanceID(now time.Time, patience time.Duration, eff *Effects) bool {
	if m.takenSince.IsZero() {
		m.takenSince = now
		eff.InstanceIDTaken = true
	}
	if now.Sub(m.takenSince) > patience {
		return false
	}
	m.retry(now)
	return true
}

// sessionsRestarted restarts the wait for an instance id. A coordinator that loads a group gives every member a whole
// session, even a dead one.
func (m *Member) sessionsRestarted() { m.takenSince = time.Time{} }
