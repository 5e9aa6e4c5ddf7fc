package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// follower is what a leader knows of another replica: what its fetches said.
type follower struct {
	id     int32
	inSync bool // the controller has it in the ISR

	start, end  int64 // of its log; -1 until it has fetched
	fetched     bool
	intact      bool  // nothing that it needs was purged since its last fetch; see compaction.go
	brokerEpoch int64 // that its last fetch named
	fetchedAt   time.Time
	leaderEnd   int64     // of the leader's log at that time
	caughtUpAt  time.Time // the last time when it had everything that the leader had
}

// ahead orders replicas for consumers: the longer log first, then who caught up last.
func (f *follower) ahead(g *follower) bool {
	if f.end != g.end {
		return f.end > g.end
	}
	return f.caughtUpAt.After(g.caughtUpAt) || f.caughtUpAt.Equal(g.caughtUpAt) && f.id > g.id
}

// caughtUp tells whether the replica lags by less than replica.lag.time.max.ms.
func (f *follower) caughtUp(now time.Time, leaderEnd int64, lagMax time.Duration) bool {
	return f.end == leaderEnd || now.Sub(f.caughtUpAt) <= lagMax
}

// take notes a fetch. The replica had caught up now if it asks for the log end, or at its last fetch if it asks for what was
// the log end then: with many small writes it never asks for the present one.
func (f *follower) take(now time.Time, q *Fetch, leaderEnd int64) {
	switch {
	case q.Offset >= leaderEnd:
		f.caughtUpAt = later(f.caughtUpAt, now)
	case f.fetched && q.Offset >= f.leaderEnd:
		f.caughtUpAt = later(f.caughtUpAt, f.fetchedAt)
	}
	f.start, f.end, f.brokerEpoch = q.LogStart, q.Offset, q.BrokerEpoch
	f.fetched, f.fetchedAt, f.leaderEnd = true, now, max(f.leaderEnd, leaderEnd)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Awaited returns the replicas in sync that have not fetched since the leader epoch began: a new partition, or a new leader. As a
// rule they are about to, and wait for records of other partitions at this broker.
func (p *Partition) Awaited() (ids []int32) {
	for i := range p.followers {
		if f := &p.followers[i]; f.inSync && !f.fetched {
			ids = append(ids, f.id)
		}
	}
	return ids
}

// seat gives the other replicas their places. A new leader knows nothing of them. One that leads on keeps what it knows: in a
// newer epoch of the same leader nobody has cut anything off.
func (p *Partition) seat(now time.Time, led, began bool) {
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
			if f.inSync && !in { // as when it is fenced: the watermark does not wait for it until it has fetched again
				f.fetched, f.caughtUpAt = false, time.Time{}
			}
			f.inSync = in
		}
		if began {
			// It has replica.lag.time.max.ms to show up. A replica out of sync does not hold up the high watermark before.
			f.fetched, f.caughtUpAt = false, time.Time{}
			if f.inSync {
				f.caughtUpAt = now
			}
		}
		p.followers = append(p.followers, f)
	}
}

// Appended moves the high watermark after an append that ended before an offset. It is called for each batch: without
// followers it costs nothing.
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

// commit moves the high watermark to what all replicas have that count: the ISR, the one that is about to join it, and those
// that have caught up and could join. If the watermark did not wait for these, they might never reach it.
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

// FetchAnswer is what a follower is told. Without a code and a divergence the log is read up to its end, storage.BoundLogEnd.
type FetchAnswer struct {
	Code errcode.Code
	// Diverging has an Epoch other than -1 if the follower has to truncate first: its last record is not in this log.
	Diverging storage.EpochEnd
	// Withheld: the answer has no records, because the partition is throttled and the replica not in sync, or because the
	// replica is about to start over.
	Withheld bool
}

// Fetched takes a follower's fetch before the log is read. What comes in later than the fetch does then not make the follower
// lag. A fetch that waited for records and reads again is not taken twice: ask MayRead.
func (p *Partition) Fetched(now time.Time, q *Fetch) (a FetchAnswer, e Effects) {
	a.Diverging = storage.EpochEnd{Epoch: -1, EndOffset: -1}
	if a.Code = p.MayRead(q.LeaderEpoch, true); a.Code != errcode.None {
		return a, e
	}
	f := p.follower(q.Replica)
	if f == nil {
		// A reassignment adds it and this broker has not heard of it yet; or has, and it is gone.
		if a.Code = errcode.UnknownLeaderEpoch; q.LeaderEpoch < 0 {
			a.Code = errcode.NotLeaderOrFollower
		}
		return a, e
	}
	end := p.log.LogEndOffset()
	if a.Code, a.Diverging = p.compare(q, end); a.Code != errcode.None || a.Diverging.Epoch >= 0 {
		return a, e
	}
	if b := p.o.Broker(q.Replica); b.Known && !b.Fenced && q.BrokerEpoch != AnyEpoch && b.Epoch > q.BrokerEpoch {
		a.Code = errcode.NotLeaderOrFollower // sent before that broker started again, perhaps with less in its log
		return a, e
	}
	intact := p.intact(f, q)
	if !intact && !f.inSync { // a replica that the controller may elect keeps its log, and waits until it is out of sync
		a.Diverging, e.Notable = p.startOver(q), true
		e.Note = fmt.Sprintf("is copied again by broker %d: compaction has removed tombstones or markers behind its offset %d", f.id, q.Offset)
		return a, e
	}
	e.Recheck = q.LogStart > f.start
	f.take(now, q, end)
	f.intact, a.Withheld = intact, !intact || q.Throttled && !f.inSync
	if f.start < 0 || f.start >= p.log.LogStartOffset() { // else it would serve deleted records as a leader
		p.expand(f, &e)
	}
	p.commit(now, end, &e)
	return a, e
}

// compare holds the end of a follower's log against this one.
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
