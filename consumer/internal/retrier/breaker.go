package retrier

import (
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// Counts reports whether CountSuccesses can change anything. It takes no lock.
func (r *Retrier) Counts() bool { return r.loaded.Load() }

// CountSuccesses is retry.Breakers.CountSuccesses. It takes no lock once successes have outweighed all failures.
func (r *Retrier) CountSuccesses(record retry.Record, n int) {
	if r.Counts() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.state.Breakers.CountSuccesses(time.Now(), record, n)
		r.loaded.Store(r.state.Breakers.Loaded())
	}
}

// Returned is retry.Breakers.Returned.
func (r *Retrier) Returned(topic string, sentAt time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.Breakers.Returned(topic, sentAt)
}

// HandOver is retry.Breakers.HandOver.
func (r *Retrier) HandOver(topic string, waiting int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.Breakers.HandOver(topic, waiting)
}
