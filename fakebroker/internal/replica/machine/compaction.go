package machine

import (
	"math"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
)

// Each replica compacts its own log, and purges tombstones and transaction markers after delete.retention.ms. A
// follower that has a record and never gets its tombstone or marker would serve that record for ever. Three rules
// prevent this:
//
//	1. A follower whose log ends below what its leader has purged starts over. The leader responds with a diverging
//	   epoch that ends at offset 0, which Apache Kafka's followers understand too.
//	2. While a follower is fetching, the leader purges nothing that it still needs. So it starts over only once. A
//	   replica that is down delays no purge.
//	3. A follower that must truncate below its compacted offset starts over, because it removed records in favour of
//	   others that it is about to lose. So does one whose leader ends below that offset. This needs an unclean election.
//
// A new leader does not know what the previous one had purged, so a follower that is catching up may start over again.

// throttledPauses is how long a live follower may go without fetching and still delay purges, in multiples of
// replica.lag.time.max.ms. A throttled follower fetches rarely.
const throttledPauses = 20

// Purging is the log's storage.PurgeGuard. It returns the lowest log end offset of the followers that are fetching. If
// that allows the purge, the other followers that end below the offset will have to start over.
func (p *Partition) Purging(now time.Time, below int64) (needed int64) {
	needed = math.MaxInt64
	for i := range p.followers {
		f := &p.followers[i]
		timeout := p.o.LagTimeMax
		if b := p.o.Broker(f.id); b.Known && !b.Fenced {
			timeout *= throttledPauses
		}
		if f.intact && now.Sub(f.fetchedAt) <= timeout {
			needed = min(needed, f.end)
		}
	}
	if needed < below {
		return needed
	}
	for i := range p.followers {
		if f := &p.followers[i]; f.end < below {
			f.intact = false
		}
	}
	return needed
}

// intact reports whether a follower can continue from its log end without missing a tombstone or marker for its
// records.
func (p *Partition) intact(f *follower, q *Fetch) bool {
	// A log that DeleteRecords has emptied still has its last epoch, and may have open transactions.
	empty := q.Offset == 0 || (q.Offset <= q.LogStart && q.LastEpoch < 0)
	return empty || (f.intact && q.Offset >= f.end) || q.Offset >= p.log.Compaction().Purged
}

// startOver returns the diverging epoch that makes a follower drop its whole log.
func (p *Partition) startOver(q *Fetch) storage.EpochEnd {
	if q.LastEpoch < 0 {
		return storage.EpochEnd{Epoch: p.reg.LeaderEpoch}
	}
	return storage.EpochEnd{Epoch: q.LastEpoch}
}

// truncatesCompacted reports whether a truncation to offset would reach into the compacted part of the log. The log
// could then lack records that the leader has.
func (c *fetchState) truncatesCompacted(offset int64) bool {
	return offset < c.end && offset < c.Log.Compaction().Reached
}

// checkGaps makes a log that lacks the reason for its gaps ask a new leader for its log end, before the first fetch. A
// fetch could make the replica join the ISR, and then it must keep its log, because it could be elected.
//
// One case is missed. A follower that was still copying at an unclean election keeps its gaps if it has nothing to
// truncate, and the new leader has already written as far as the old one.
func (c *fetchState) checkGaps() {
	if c.phase == fetching && c.end < c.Log.Compaction().Reached {
		c.phase, c.leaderEnd = outOfRange, -1
	}
}
