package wait

import "time"

// Backoff is a wait that doubles with each failure, from First up to Most. It has no jitter: a cluster has few nodes,
// and a test's timing should be the same in each run.
type Backoff struct{ First, Most time.Duration }

// After returns the wait after a number of failures; it is First for one or fewer. It is never above Most, and never
// negative.
func (b Backoff) After(failures int) time.Duration {
	if b.First <= 0 || b.Most <= 0 {
		return 0
	}
	doublings := max(failures, 1) - 1
	if b.First > b.Most>>doublings { // compared this way round, it cannot overflow
		return b.Most
	}
	return b.First << doublings
}
