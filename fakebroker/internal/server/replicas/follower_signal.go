package replicas

import (
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
)

// A call ends the waiting fetch of a follower, so that it comes again at once with partitions that are new to it. Otherwise the first
// record of a new partition would be committed only when that fetch has waited for replica.fetch.wait.max.ms.
type Signal struct {
	key   replica.Partition // what the fetch waits for in Broker.waiting; it is no partition
	count atomic.Int64
	last  atomic.Int64 // when; in ns
}

// A follower that was called may not know of the partition yet. So the fetches that follow are short.
const (
	shortWaitPeriod = 250 * time.Millisecond
	shortWait       = 20 * time.Millisecond
)

// Wait is how long a fetch of the follower may wait that wants to wait for most.
func (c *Signal) MaxWait(now time.Time, most time.Duration) time.Duration {
	if now.UnixNano()-c.last.Load() < int64(shortWaitPeriod) {
		return min(most, shortWait)
	}
	return most
}

// FollowerSignal returns the signal of a follower, by its broker id.
func (m *Manager) FollowerSignal(broker int32) *Signal {
	if c, ok := m.replication.signals.Load(broker); ok {
		return c.(*Signal)
	}
	c, _ := m.replication.signals.LoadOrStore(broker, new(Signal))
	return c.(*Signal)
}

// Count returns how often the signal was raised. A waiting fetch ends when it changes.
func (c *Signal) Count() int64 { return c.count.Load() }

// Key returns the purgatory key that is woken when the signal is raised.
func (c *Signal) Key() *replica.Partition { return &c.key }
