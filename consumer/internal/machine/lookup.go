package machine

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Lookup is one ListOffsets request, or with Epochs one OffsetForLeaderEpoch request, to one broker.
type Lookup struct {
	Broker int32
	Epochs bool
	Ends   bool      // it requests end offsets for the lag, and moves no position
	at     time.Time // when it was planned; only with Ends
	Parts  []LookupPart
}

// LookupPart is one partition of a Lookup.
type LookupPart struct {
	TopicPartition
	LeaderEpoch int32 // current leader epoch as we know it, -1 unknown
	Timestamp   int64 // ListOffsets: a time, -1 latest, -2 earliest
	Epoch       int32 // OffsetForLeaderEpoch: the epoch whose end offset is requested

	generation uint32
	topicID    wire.UUID
}

// FoundOffset is one partition of a ListOffsets response. Offset is -1 if no record has such a late timestamp.
type FoundOffset struct {
	Code   errcode.Code
	Offset int64
	Epoch  int32
}

// EpochEnd is one partition of an OffsetForLeaderEpoch response. Epoch is the log's largest epoch up to the requested
// one, and End its end offset. Both are -1 if the log has no such epoch. The driver sets Consumed to the application's
// current position.
type EpochEnd struct {
	Code     errcode.Code
	Epoch    int32
	End      int64
	Consumed Position
}

// with adds a partition to a lookup. A nil receiver starts a new one.
func (l *Lookup) with(p *partition, now time.Time) *Lookup {
	if l == nil {
		l = &Lookup{}
	}
	l.Parts = append(l.Parts, LookupPart{TopicPartition: p.TopicPartition, LeaderEpoch: p.leaderEpoch,
		Timestamp: p.where.timestamp(now), Epoch: p.checkedEpoch(), generation: p.generation, topicID: p.topicID})
	return l
}

// awaiting returns the partition that waits for this part of a lookup, or nil if the lookup is obsolete.
func (f *Fetcher) awaiting(part LookupPart, s state) *partition {
	p := f.activate(part.TopicPartition)
	obsolete := p == nil || p.generation != part.generation || p.replacedSince(part)
	if obsolete || p.state != s || !p.busy {
		return nil
	}
	p.busy = false
	return p
}

// replacedSince reports whether a lookup was for an earlier topic of the same name. Lookups name topics, so the broker
// cannot check that.
func (p *partition) replacedSince(part LookupPart) bool {
	return !part.topicID.IsZero() && part.topicID != p.topicID
}

// offsets handles a ListOffsets response.
func (f *Fetcher) offsets(now time.Time, ev OffsetsReceived, eff *Effects) {
	if ev.Lookup.Ends {
		f.ends(now, ev, eff)
		return
	}
	eff.Wake = true
	f.updateBackoff(now, ev.Lookup.Broker, ev.Err)
	for i, part := range ev.Lookup.Parts {
		p := f.awaiting(part, resolving)
		switch {
		case p == nil:
		case ev.Err != nil:
			f.retry(p, now, ev.Lookup.Broker, ev.Err, false, eff)
			eff.Refresh = true
		case ev.Found[i].Code != errcode.None:
			f.lookupError(p, now, ev.Lookup.Broker, ev.Found[i].Code, eff)
		default:
			f.resolved(p, ev.Found[i], eff)
		}
	}
}

// resolved moves a partition to the offset that was found, or goes on to look up the end of the log.
func (f *Fetcher) resolved(p *partition, found FoundOffset, eff *Effects) {
	p.clearFailures()
	belowFound := p.nearFrom >= 0 && p.nearFrom < found.Offset
	switch {
	case p.nearest && p.where != Latest && p.nearFrom >= found.Offset:
		p.where = Latest // the position is not below the log start, so it may be above the end
		if f.cfg.Reset.isTime() && !f.cfg.Stored {
			p.where, p.nearest = f.cfg.Reset, false
		}
		return
	case p.nearest && p.where == Latest && f.cfg.Stored:
		f.halt(p, &RangeError{p.TopicPartition, p.nearFrom, p.logStart, found.Offset, true}, eff)
		return
	case p.nearest && p.where == Latest && belowFound:
		found = FoundOffset{Offset: p.nearFrom, Epoch: -1} // the log has grown past it
	case found.Offset < 0:
		p.where = Latest // no record has such a late timestamp, so start at the end
		return
	}
	old, kind := p.next, NoticeReset
	if !p.started {
		kind = NoticeStarted
	}
	p.moveTo(Position{found.Offset, -1}, eff) // ListOffsets does not return the previous record's epoch
	p.foundIn = found.Epoch
	p.notify(Notice{Kind: kind, Broker: p.leader, Old: old, New: p.next, Where: p.where, Reason: p.why}, eff)
}

var errOlderLeader = errors.New("the leader has an older epoch than the position")

// epochEnds handles an OffsetForLeaderEpoch response.
func (f *Fetcher) epochEnds(now time.Time, ev EpochEndsReceived, eff *Effects) {
	eff.Wake = true
	unsupported := errors.Is(ev.Err, client.ErrUnsupportedVersion)
	if !unsupported {
		f.updateBackoff(now, ev.Lookup.Broker, ev.Err)
	}
	for i, part := range ev.Lookup.Parts {
		p := f.awaiting(part, validating)
		switch {
		case p == nil:
		case unsupported: // like the Java client, trust the position then
			p.clearFailures()
			p.state = fetching
		case ev.Err != nil:
			f.retry(p, now, ev.Lookup.Broker, ev.Err, false, eff)
			eff.Refresh = true
		case ev.Ends[i].Code != errcode.None:
			f.lookupError(p, now, ev.Lookup.Broker, ev.Ends[i].Code, eff)
		case ev.Ends[i].Epoch < part.Epoch && part.LeaderEpoch < part.Epoch && f.awaitNewerLeader(p, now, waitOlderLeader, errOlderLeader, eff):
		default:
			p.clearFailures()
			p.state = fetching
			f.validate(p, ev.Ends[i], eff)
		}
	}
}

// validate compares a position with the leader's log (KIP-320), and handles a truncation.
func (f *Fetcher) validate(p *partition, end EpochEnd, eff *Effects) {
	logAgrees := end.End >= p.next.Offset && end.Epoch >= p.next.Epoch
	epochNeverUsed := end.End < 0 && p.foundIn >= 0
	if logAgrees || epochNeverUsed {
		return
	}
	to := Position{min(end.End, p.next.Offset), end.Epoch}
	if end.End < 0 || end.Epoch < 0 {
		to = nowhere
	}
	seen := end.Consumed
	deliveredSurvives := seen.Offset >= 0 && seen.Offset <= to.Offset && seen.Epoch <= to.Epoch
	if to.Offset >= 0 && deliveredSurvives {
		// No truncated record was delivered. Drop the buffer and fetch again.
		p.void(eff)
		p.next = seen
		return
	}
	err := &TruncatedError{TopicPartition: p.TopicPartition, From: seen, To: to, Stored: f.cfg.Stored}
	if seen.Offset < 0 {
		err.From = p.next
	}
	p.void(eff)
	p.notify(Notice{Kind: NoticeTruncated, Broker: p.leader, Old: err.From,
		New: to, Reason: "the log was truncated below the position", Err: err}, eff)
	switch {
	case f.cfg.Reset == Fail || f.cfg.Stored:
		f.halt(p, err, eff)
	case to.Offset < 0:
		p.resolve(f.cfg.Reset, "the new leader does not know the position")
	default:
		p.moveTo(to, eff)
	}
}

// lookupError handles the error code of one partition in a lookup.
func (f *Fetcher) lookupError(p *partition, now time.Time, broker int32, code errcode.Code, eff *Effects) {
	switch code {
	case errcode.TopicAuthorizationFailed:
		f.retry(p, now, broker, code, true, eff)
	case errcode.OffsetNotAvailable, errcode.UnknownLeaderEpoch, errcode.UnknownServerError:
		f.retry(p, now, broker, code, false, eff)
		eff.Refresh = eff.Refresh || code == errcode.UnknownLeaderEpoch // the epoch may be that of a deleted topic, or from before a restore
	default:
		if !code.Retriable() {
			f.halt(p, fmt.Errorf("looking up a position: %w", code), eff)
			return
		}
		f.retry(p, now, broker, code, false, eff)
		eff.Refresh = true
	}
}

// updateBackoff resets a broker's backoff if err is nil, and extends it otherwise.
func (f *Fetcher) updateBackoff(now time.Time, id int32, err error) {
	b := f.broker(id)
	if err == nil {
		b.failures = 0
		b.retryAt = zeroTime
		return
	}
	b.retryAt = now.Add(f.backoff.After(b.failures+1, &f.rand))
	b.failures++
}
