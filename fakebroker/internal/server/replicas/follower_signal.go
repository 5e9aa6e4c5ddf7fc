package replicas

import (
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
)

// A Signal ends a follower's delayed fetch, so that it fetches again at once with its new partitions. Otherwise the
// first record of a new partition would wait up to replica.fetch.wait.max.ms to be committed.
type Signal struct {
	key   replica.Partition // only its address is used, as a purgatory key
	count atomic.Int64
	last  atomic.Int64 // when it was last raised, in Unix nanoseconds
}

// A signalled follower may not know the new partition yet. So for shortWaitPeriod its fetches wait at most shortWait.
const (
	shortWaitPeriod = 250 * time.Millisecond
	shortWait       = 20 * time.Millisecond
)

// MaxWait returns how long a fetch of the follower may wait, if it asks for most.
func (c *Signal) MaxWait(now time.Time, most time.Duration) time.Duration {
	if now.UnixNano()-c.last.Load() < int64(shortWaitPeriod) {
		return min(most, shortWait)
	}
	return most
}

// FollowerSignal returns the signal of a follower, by its broker id.
func (m *Manager) FollowerSignal(broker int32) *Signal {
	r := m.replication
	r.signalsMu.Lock()
	defer r.signalsMu.Unlock()
	if r.signals[broker] == nil {
		r.signals[broker] = new(Signal)
	}
	return r.signals[broker]
}

// Count returns how often the signal was raised. A waiting fetch ends when it changes.
func (c *Signal) Count() int64 { return c.count.Load() }

// Key returns the purgatory key that is woken when the signal is raised.
func (c *Signal) Key() *replica.Partition { return &c.key }
