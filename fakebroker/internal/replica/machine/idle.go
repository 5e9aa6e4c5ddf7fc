package machine

import "time"

// An incremental Fetch leaves out the partitions that have not changed, and the leader does not look at them either. That is safe for
// a follower in sync that has the whole log, all of it committed: to take its Fetch again would only note the time. The driver
// makes up for that before the log grows.

// Position is what a leader knows of a follower's log. The zero value is nothing: it has not fetched in this leader epoch.
type Position struct {
	Start, End int64
	Fetched    bool
	InSync     bool
}

// Position returns what the last Fetch of a follower said.
func (p *Partition) Position(broker int32) Position {
	f := p.follower(broker)
	if f == nil || !f.fetched {
		return Position{}
	}
	return Position{Start: f.start, End: f.end, Fetched: true, InSync: f.inSync}
}

// FetchedAgain takes a Fetch that left the partition out, so it asked for the same offset as the last one. If that is the log end,
// the follower had caught up when the Fetch arrived.
func (p *Partition) FetchedAgain(at time.Time, broker int32) {
	if f := p.follower(broker); f != nil && f.fetched && at.After(f.fetchedAt) && f.end == p.log.LogEndOffset() {
		f.fetchedAt, f.caughtUpAt = at, later(f.caughtUpAt, at)
	}
}
