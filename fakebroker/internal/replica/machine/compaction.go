package machine

import (
	"math"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
)

// Each replica compacts its own log, and purges tombstones and transaction markers after delete.retention.ms. A follower that has
// a record and never gets its tombstone or marker would serve it for ever. Three rules prevent that:
//
//  1. A follower whose log ends below what its leader has purged starts over. The leader responds with a diverging epoch that ends
//     at offset 0, which Apache Kafka's followers know, too.
//  2. A leader purges nothing that a follower still has to copy, while that follower fetches. So it starts over only once. A
//     replica that is away holds nothing up.
//  3. A follower that must truncate below what it has compacted starts over: records are missing because of others that it is
//     about to lose. That takes an unclean election.
//
// A new leader does not know what the last one had purged, so a follower that is in the middle of its copy may start over again.

// throttledPauses is how many times replica.lag.time.max.ms a live broker may go without fetching and still hold up purges. A
// throttled follower fetches seldom.
const throttledPauses = 20

// Purging is the storage.PurgeGuard of the log: it returns the lowest log end of the followers that are copying. If that allows
// a purge below the offset, the other followers that end below it will have to start over.
func (p *Partition) Purging(now time.Time, below int64) (needed int64) {
	needed = math.MaxInt64
	for i := range p.followers {
		f := &p.followers[i]
		patience := p.o.LagTimeMax
		if b := p.o.Broker(f.id); b.Known && !b.Fenced {
			patience *= throttledPauses
		}
		if f.intact && now.Sub(f.fetchedAt) <= patience {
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

// intact tells whether a follower can go on where its log ends, and miss no tombstone or marker of the records that it has.
func (p *Partition) intact(f *follower, q *Fetch) bool {
	// A log that DeleteRecords has emptied still has its last epoch, and may have open transactions.
	empty := q.Offset == 0 || q.Offset <= q.LogStart && q.LastEpoch < 0
	return empty || f.intact && q.Offset >= f.end || q.Offset >= p.log.Compaction().Purged
}

// startOver is the divergence that has a follower drop its whole log.
func (p *Partition) startOver(q *Fetch) storage.EpochEnd {
	if q.LastEpoch < 0 {
		return storage.EpochEnd{Epoch: p.reg.LeaderEpoch}
	}
	return storage.EpochEnd{Epoch: q.LastEpoch}
}

// cutsCompacted tells whether a truncation would leave a log without records that the leader may have.
func (c *copying) cutsCompacted(offset int64) bool {
	return offset < c.end && offset < c.Log.Compaction().Reached
}
