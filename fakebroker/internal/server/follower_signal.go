package server

import (
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
)

// A call ends the waiting fetch of a follower, so that it comes again at once with partitions that are new to it. Otherwise the first
// record of a new partition would be committed only when that fetch has waited for replica.fetch.wait.max.ms.
type call struct {
	key   replica.Partition // what the fetch waits for in Broker.waiting; it is no partition
	count atomic.Int64
	last  atomic.Int64 // when; in ns
}

// A follower that was called may not know of the partition yet. So the fetches that follow are short.
const (
	callsFor   = 250 * time.Millisecond
	calledWait = 20 * time.Millisecond
)

// wait is how long a fetch of the follower may wait that wants to wait for most.
func (c *call) wait(now time.Time, most time.Duration) time.Duration {
	if now.UnixNano()-c.last.Load() < int64(callsFor) {
		return min(most, calledWait)
	}
	return most
}

func (r *replication) callOf(broker int32) *call {
	if c, ok := r.calls.Load(broker); ok {
		return c.(*call)
	}
	c, _ := r.calls.LoadOrStore(broker, new(call))
	return c.(*call)
}
