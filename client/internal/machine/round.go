package machine

import (
	"slices"
	"time"
)

// slowMetadata is the time after which the next broker is tried in parallel. A frozen broker would otherwise delay the
// round by request.timeout.ms.
const slowMetadata = 5 * time.Second

// Round decides which brokers one attempt to get metadata tries, and when. The first good response ends it.
type Round struct {
	candidates []int32 // not tried yet
	due        time.Time
	open       int // requests in flight
}

// NewRound begins a round with the result of Brokers.Candidates.
func NewRound(now time.Time, candidates []int32) Round {
	return Round{candidates: candidates, due: now}
}

// Due returns when to try the next candidate. Zero means only after a request has failed.
func (r *Round) Due() time.Time { return r.due }

// Hurry makes the next candidate due now, because the broker that was tried last is silent.
func (r *Round) Hurry(now time.Time) {
	if r.due.After(now) {
		r.due = now
	}
}

// Next returns the broker to try now, if any. It skips brokers in reconnect back-off (resting) while there are others,
// so that a round does not wait for a dead broker.
func (r *Round) Next(now time.Time, resting func(broker int32) bool) (broker int32, ok bool) {
	if r.due.IsZero() || now.Before(r.due) {
		return 0, false
	}
	i := max(0, slices.IndexFunc(r.candidates, func(id int32) bool { return !resting(id) }))
	broker = r.candidates[i]
	r.candidates = slices.Delete(r.candidates, i, i+1)
	r.open++
	r.due = time.Time{}
	if len(r.candidates) > 0 && r.candidates[0] >= 0 { // bootstrap servers are not tried in parallel
		r.due = now.Add(slowMetadata)
	}
	return broker, true
}

// Failed records a failed request. It reports whether the round has failed: no candidate is left and no request is in
// flight.
func (r *Round) Failed(now time.Time) (over bool) {
	r.open--
	if len(r.candidates) > 0 {
		r.due = now
	}
	return len(r.candidates)+r.open == 0
}
