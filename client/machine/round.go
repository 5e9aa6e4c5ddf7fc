package machine

import (
	"slices"
	"time"
)

// slowMetadata is when another known broker is asked, too. A frozen one would hold the round for request.timeout.ms.
const slowMetadata = 5 * time.Second

// Round decides whom one attempt to get metadata asks, and when. The first good answer ends it.
type Round struct {
	candidates []int32 // still to be asked
	due        time.Time
	open       int // requests under way
}

// NewRound begins a round with the result of Brokers.Candidates.
func NewRound(now time.Time, candidates []int32) Round {
	return Round{candidates: candidates, due: now}
}

// Due is when the next candidate is asked; zero for not before a request has failed.
func (r *Round) Due() time.Time { return r.due }

// Next returns whom to ask now, if anybody. Candidates that are resting in their back-off are passed over while there are others: a
// round must not wait for a dead broker.
func (r *Round) Next(now time.Time, resting func(broker int32) bool) (broker int32, ok bool) {
	if r.due.IsZero() || now.Before(r.due) {
		return 0, false
	}
	i := max(0, slices.IndexFunc(r.candidates, func(id int32) bool { return !resting(id) }))
	broker = r.candidates[i]
	r.candidates, r.open, r.due = slices.Delete(r.candidates, i, i+1), r.open+1, time.Time{}
	if len(r.candidates) > 0 && r.candidates[0] >= 0 { // no seed
		r.due = now.Add(slowMetadata)
	}
	return broker, true
}

// Failed takes the failure of one request, and reports whether that was the last hope of the round.
func (r *Round) Failed(now time.Time) (over bool) {
	if r.open--; len(r.candidates) > 0 {
		r.due = now
	}
	return len(r.candidates)+r.open == 0
}
