package machine

import "time"

// An incremental Fetch omits unchanged partitions, and the leader does not examine them either. That is safe for an
// in-sync follower that has the whole log, all of it committed: processing its Fetch would only update a time. The
// driver catches up on that before the log grows.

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

// FetchedAgain records a Fetch that omitted the partition, and so had the same offset as the previous one. If that is
// the log end, the follower was caught up when the Fetch arrived.
func (p *Partition) FetchedAgain(at time.Time, broker int32) {
	f := p.follower(broker)
	fetchedBefore := f != nil && f.fetched && at.After(f.fetchedAt)
	if fetchedBefore && f.end == p.log.LogEndOffset() {
		f.fetchedAt, f.caughtUpAt = at, maxTime(f.caughtUpAt, at)
	}
}
