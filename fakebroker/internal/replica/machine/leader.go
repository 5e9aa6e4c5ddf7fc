package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// follower is what a leader knows of another replica from its fetches.
type follower struct {
	id     int32
	inSync bool // the controller has it in the ISR

	start, end  int64 // of its log; -1 until it has fetched
	fetched     bool
	intact      bool  // nothing that it needs was purged since its last fetch; see compaction.go
	brokerEpoch int64 // from its last fetch
	fetchedAt   time.Time
	leaderEnd   int64     // of the leader's log at that time
	caughtUpAt  time.Time // the last time when it had everything that the leader had
}

// isAheadOf orders read replicas: by log end offset, then by the time they last caught up.
func (f *follower) isAheadOf(g *follower) bool {
	if f.end != g.end {
		return f.end > g.end
	}
	return f.caughtUpAt.After(g.caughtUpAt) || (f.caughtUpAt.Equal(g.caughtUpAt) && f.id > g.id)
}

// caughtUp reports whether the replica lags by at most replica.lag.time.max.ms.
func (f *follower) caughtUp(now time.Time, leaderEnd int64, lagMax time.Duration) bool {
	return f.end == leaderEnd || now.Sub(f.caughtUpAt) <= lagMax
}

// recordFetch updates the follower for a fetch. It is caught up now if it fetches from the log end. It was caught up at
// its previous fetch if it now fetches from the log end of that time. The second rule matters under steady writes, when
// a follower never reaches the current end.
func (f *follower) recordFetch(now time.Time, q *Fetch, leaderEnd int64) {
	switch {
	case q.Offset >= leaderEnd:
		f.caughtUpAt = maxTime(f.caughtUpAt, now)
	case f.fetched && q.Offset >= f.leaderEnd:
		f.caughtUpAt = maxTime(f.caughtUpAt, f.fetchedAt)
	}
	f.start = q.LogStart
	f.end = q.Offset
	f.brokerEpoch = q.BrokerEpoch
	f.fetched = true
	f.fetchedAt = now
	f.leaderEnd = max(f.leaderEnd, leaderEnd)
}

func maxTime(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Awaited returns the in-sync replicas that have not fetched in this leader epoch, as after the creation of a partition
// or an election. Usually their fetch for other partitions is waiting at this broker, and they will add this one next.
func (p *Partition) Awaited() (ids []int32) {
	for i := range p.followers {
		if f := &p.followers[i]; f.inSync && !f.fetched {
			ids = append(ids, f.id)
		}
	}
	return ids
}

// resetFollowers rebuilds the list of followers. A new leader knows nothing of them. A continuing leader (led) keeps
// their offsets, because no follower truncates in a newer epoch of the same leader.
func (p *Partition) resetFollowers(now time.Time, led, began bool) {
	old := p.followers
	p.followers = nil
	for _, id := range p.reg.Replicas {
		if id == p.o.ID {
			continue
		}
		f := follower{id: id, start: -1, end: -1, inSync: slices.Contains(p.reg.ISR, id)}
		if i := slices.IndexFunc(old, func(o follower) bool { return o.id == id }); led && i >= 0 {
			in := f.inSync
			f = old[i]
			if f.inSync && !in { // removed from the ISR, as by fencing: it does not count until it fetches again
				f.fetched, f.caughtUpAt = false, time.Time{}
			}
			f.inSync = in
		}
		if began {
			// An in-sync follower has replica.lag.time.max.ms to fetch. Any other does not hold up the high watermark
			// until it fetches.
			f.fetched, f.caughtUpAt = false, time.Time{}
			if f.inSync {
				f.caughtUpAt = now
			}
		}
		p.followers = append(p.followers, f)
	}
}

// Appended advances the high watermark after an append. end is the new log end offset. It is called for each batch, and
// is nearly free without followers.
func (p *Partition) Appended(now time.Time, end int64) (e Effects) {
	if p.role != Leader {
		return e
	}
	if len(p.followers) == 0 {
		if len(p.reg.ISR) >= p.minimum() {
			e.Watermark = end
		}
		return e
	}
	p.commit(now, end, &e)
	return e
}

// commitAll is commit for events without an append.
func (p *Partition) commitAll(now time.Time, e *Effects) {
	switch {
	case len(p.followers) > 0:
		p.commit(now, p.log.LogEndOffset(), e)
	case len(p.reg.ISR) >= p.minimum():
		e.Watermark = LogEnd // without opening the log: most logs of a broker are not used for hours
	}
}

// commit advances the high watermark to the lowest log end of the replicas that count. These are the ISR, a replica
// whose addition is pending, and caught-up replicas that could join. If the high watermark did not wait for the latter,
// they might never reach it.
func (p *Partition) commit(now time.Time, end int64, e *Effects) {
	if len(p.reg.ISR) < p.minimum() {
		return
	}
	high := end
	for i := range p.followers {
		f := &p.followers[i]
		if f.end < high && p.counts(f, now, end) {
			high = f.end
		}
	}
	if high > p.log.HighWatermark() {
		e.Watermark = high
	}
}

func (p *Partition) counts(f *follower, now time.Time, end int64) bool {
	sent := p.sent
	switch {
	case f.inSync:
		return true
	case sent != nil && sent.joins == f.id:
		return true
	}
	return f.caughtUp(now, end, p.o.LagTimeMax) && p.eligible(f)
}

// Fetch is what a follower's Fetch says about one partition.
type Fetch struct {
	Replica     int32
	BrokerEpoch int64 // AnyEpoch before version 15
	LeaderEpoch int32 // CurrentLeaderEpoch; -1 for none
	Offset      int64 // where its log ends
	LastEpoch   int32 // LastFetchedEpoch: of its last record; -1 for none
	LogStart    int64
	// Throttled: leader.replication.throttled.replicas has this partition, and leader.replication.throttled.rate is exceeded.
	Throttled bool
}

// FetchResult is the leader's decision on a follower's fetch. Without an error code or a diverging epoch, the driver
// reads the log with storage.BoundLogEnd.
type FetchResult struct {
	Code errcode.Code
	// Diverging has an Epoch other than -1 if the follower has to truncate first: its last record is not in this log.
	Diverging storage.EpochEnd
	// Withheld is true if the response must have no records. Either the replica is throttled and not in sync, or it is
	// about to start over.
	Withheld bool
}

// Fetched records a follower's fetch. Call it before reading the log, so that later appends do not count as lag. Call
// it only once per fetch: when a delayed fetch reads again, use MayRead.
func (p *Partition) Fetched(now time.Time, q *Fetch) (a FetchResult, e Effects) {
	a.Diverging = storage.EpochEnd{Epoch: -1, EndOffset: -1}
	a.Code = p.MayRead(q.LeaderEpoch, true)
	if a.Code != errcode.None {
		return a, e
	}
	f := p.follower(q.Replica)
	if f == nil {
		// A reassignment adds the replica and this broker does not know yet, or has removed it.
		a.Code = errcode.UnknownLeaderEpoch
		if q.LeaderEpoch < 0 {
			a.Code = errcode.NotLeaderOrFollower
		}
		return a, e
	}
	end := p.log.LogEndOffset()
	a.Code, a.Diverging = p.compare(q, end)
	if a.Code != errcode.None || a.Diverging.Epoch >= 0 {
		return a, e
	}
	b := p.o.Broker(q.Replica)
	alive := b.Known && !b.Fenced
	if alive && q.BrokerEpoch != AnyEpoch && b.Epoch > q.BrokerEpoch {
		a.Code = errcode.NotLeaderOrFollower // sent before that broker restarted; its log may be shorter now
		return a, e
	}
	intact := p.intact(f, q)
	if !intact && !f.inSync { // an in-sync replica could be elected, so it keeps its log until it leaves the ISR
		a.Diverging, e.Notable = p.startOver(q), true
		e.Note = fmt.Sprintf("is copied again by broker %d: compaction has removed tombstones or markers after its offset %d", f.id, q.Offset)
		return a, e
	}
	e.Recheck = q.LogStart > f.start
	f.recordFetch(now, q, end)
	f.intact, a.Withheld = intact, !intact || (q.Throttled && !f.inSync)
	if f.start < 0 || f.start >= p.log.LogStartOffset() { // else it would serve deleted records as a leader
		p.expand(f, &e)
	}
	p.commit(now, end, &e)
	return a, e
}

// compare checks a follower's fetch offset and last epoch against this log. It returns an error code, or the diverging
// epoch.
func (p *Partition) compare(q *Fetch, end int64) (errcode.Code, storage.EpochEnd) {
	none := storage.EpochEnd{Epoch: -1, EndOffset: -1}
	if q.LastEpoch >= 0 {
		mine := p.log.EndOffsetForEpoch(q.LastEpoch)
		if mine.Epoch < 0 || q.Offset < p.log.LogStartOffset() {
			return errcode.OffsetOutOfRange, none
		}
		if mine.Epoch < q.LastEpoch || mine.EndOffset < q.Offset {
			return errcode.None, mine
		}
	}
	if q.Offset < p.log.LogStartOffset() || q.Offset > end {
		return errcode.OffsetOutOfRange, none
	}
	return errcode.None, none
}
