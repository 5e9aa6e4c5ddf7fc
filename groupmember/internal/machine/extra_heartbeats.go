package machine

import "time"

// A coordinator tells a member of a change only in the response to a heartbeat, and records wait until then. So members
// of all kinds of group send more heartbeats than their interval asks for. Changes come in runs, as in a deploy, and each
// takes several steps: the pause is shortest right after one, and then grows.
const (
	shortestPause = 200 * time.Millisecond
	restingPause  = time.Second
	// pauseGrowth makes the pause a twentieth of the time since the last change.
	pauseGrowth = 20
	// mostPerInterval limits the heartbeats at rest, since an operator may have raised the interval to spare the brokers.
	mostPerInterval = 5
	// idleFactor keeps heartbeats from taking more than a fifth of a slow or throttled connection, which commits share.
	idleFactor = 4
)

// extraHeartbeatAfter returns the pause after a response that has taken took. quiet is the time since the member's epoch
// or assignment last changed. The caller still sends a heartbeat after interval at the latest.
func extraHeartbeatAfter(quiet, took, interval time.Duration) time.Duration {
	resting := max(restingPause, interval/mostPerInterval)
	least := max(shortestPause, idleFactor*took)
	if growing := quiet / pauseGrowth; growing < resting || least > resting/2 {
		return max(min(growing, resting), least)
	}

	// The members of a classic group have ended their last rebalance together. If they stay in step, they also learn of
	// the next one together, and the first does not wait a whole pause for the last.
	return resting - (quiet+resting/2)%resting + resting/2
}

// planExtraHeartbeat moves the next heartbeat forward, after the response to req.
func (m *Member) planExtraHeartbeat(now time.Time, req *Request, interval time.Duration) {
	extra := now.Add(extraHeartbeatAfter(now.Sub(m.changedAt), now.Sub(req.sent), interval))
	if extra.Before(m.nextHeartbeat) {
		m.nextHeartbeat = extra
	}
}
