package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// FetchedPart is one partition of a fetch response. Topic or TopicID names the topic, depending on the version.
type FetchedPart struct {
	TopicPartition
	TopicID       wire.UUID
	Code          errcode.Code
	HighWatermark int64
	LastStable    int64 // -1 with read_uncommitted, or if the broker is too old
	LogStart      int64
	Preferred     int32  // replica to fetch from (KIP-392), -1 none
	Leader        Leader // the current leader (KIP-951); Broker is -1 if the response has none
	Diverging     *EpochEnd
	Aborted       []Aborted

	// Records are whole batches: the driver has removed a partial one at the end. Next is the position after them.
	// Broken is set if the bytes that follow cannot be split into batches.
	Records []byte
	Next    Position
	Broken  error
	After   int64 // with Broken: where the next batch begins, -1 unknown
	// Owner is opaque here. The driver uses it to account for the response's memory.
	Owner any
}

// Chunk is the whole batches of one partition in one fetch response. The first batch may begin below From.
type Chunk struct {
	From, Next    Position
	Records       []byte
	Aborted       []Aborted
	HighWatermark int64
	LastStable    int64
	LogStart      int64
	TopicID       wire.UUID
	Owner         any
}

// fetched handles the response to the fetch that was in flight to a broker.
func (f *Fetcher) fetched(now time.Time, ev FetchReceived, eff *Effects) {
	eff.Wake = true
	b := f.broker(ev.Broker)
	b.fetchEnded()
	if ev.Throttled {
		b.link.throttled(now)
	}
	if ev.Code != errcode.None {
		f.fetchRefused(now, b, ev.Code, eff)
		return
	}
	f.updateBackoff(now, b.id, nil)
	f.served++
	b.respondedAt = b.sentAt
	omitted := f.failingAt(b)
	for i := range ev.Parts {
		part := &ev.Parts[i]
		requested, ok := b.session.part(part.Topic, part.TopicID, part.Partition)
		if !ok {
			continue // not requested, or its topic id is not in the session
		}
		p := f.activate(requested.TopicPartition)
		if p == nil || p.topicID != requested.TopicID {
			continue // removed or replaced meanwhile
		}
		delete(omitted, p)
		if part.Code == errcode.None {
			p.updateBounds(now, b, part) // in a fetch session, the broker sends these offsets only when they change
		} else {
			p.fetchedAt = zeroTime
		}
		if len(part.Records) > 0 {
			eff.Deliver = slices.Grow(eff.Deliver, len(ev.Parts)-i)
		}
		if p.generation == requested.generation && p.state == fetching && p.next.Offset == requested.Offset { // no seek or reset since
			f.fetchedPart(p, now, b, part, eff)
		}
		if len(part.Records) > 0 {
			b.link.noteBatches(p, part.Records)
		}
	}
	for p := range omitted { // an incremental response leaves out unchanged partitions, so these have recovered
		p.clearFailures()
	}
	b.session.received(ev.SessionID)
}

// failingAt returns the failing partitions that the fetch in flight to b retries, or nil.
func (f *Fetcher) failingAt(b *broker) (set map[*partition]bool) {
	for _, p := range f.active.sweep() {
		if p.failing.IsZero() || p.state != fetching || p.lastFetch != b.id {
			continue
		}
		if requested, ok := b.session.parts[p.TopicPartition]; ok && requested.generation == p.generation && requested.Offset == p.next.Offset {
			if set == nil {
				set = map[*partition]bool{}
			}
			set[p] = true
		}
	}
	return set
}

// fetchRefused handles the top-level error code of a fetch response.
func (f *Fetcher) fetchRefused(now time.Time, b *broker, code errcode.Code, eff *Effects) {
	about := b.session.refused(code)
	b.failures++
	if !about || b.failures > 1 {
		b.retryAt = now.Add(f.backoff.After(b.failures, &f.rand))
	}
	kind := NoticeRetrying
	if about {
		kind = NoticeSession
	} else {
		eff.Refresh = true
	}
	eff.Notices = append(eff.Notices, Notice{Kind: kind, Broker: b.id, Old: nowhere, New: nowhere,
		Reason: "the fetch session starts anew", Err: code})
	f.failing(now, b, code)
}

// fetchFailed handles a fetch that got no response.
func (f *Fetcher) fetchFailed(now time.Time, ev FetchFailed, eff *Effects) {
	eff.Wake = true
	b := f.broker(ev.Broker)
	abandoned := b.abandoned
	b.fetchEnded()
	b.session.lost()
	if abandoned {
		return
	}
	eff.Refresh = true
	f.updateBackoff(now, b.id, ev.Err)
	eff.Notices = append(eff.Notices, Notice{Kind: NoticeRetrying, Broker: b.id, Old: nowhere, New: nowhere,
		Reason: "no response to a fetch", Err: ev.Err})
	f.failing(now, b, ev.Err)
	for p := range f.parts.all {
		if p.preferred == b.id {
			f.avoidReplica(p, now, eff)
		}
	}
}

// failing records a failed attempt for each partition that was last fetched from b.
func (f *Fetcher) failing(now time.Time, b *broker, err error) {
	f.activateAll(b)
	for p := range f.parts.all {
		if p.lastFetch == b.id && p.state == fetching {
			if p.failing.IsZero() {
				p.failing = now
			}
			p.attempts++
			p.lastErr = err
		}
	}
}

// fetchedPart handles one partition of a fetch response.
func (f *Fetcher) fetchedPart(p *partition, now time.Time, b *broker, part *FetchedPart, eff *Effects) {
	if part.Leader.Broker >= 0 && part.Leader.Epoch > p.leaderEpoch {
		eff.Leaders = append(eff.Leaders, LeaderHint{p.TopicPartition, p.topicID, part.Leader})
	}
	if part.Code != errcode.None {
		f.fetchError(p, now, b, part.Code, eff)
		return
	}
	redirect := part.Diverging == nil && part.Preferred >= 0 && part.Preferred != b.id
	if !redirect || len(part.Records) > 0 {
		p.clearFailures()
	}
	switch {
	case part.Diverging != nil:
		f.validate(p, *part.Diverging, eff)
		return
	case redirect:
		f.redirected(p, now, part.Preferred, eff)
	case p.preferred == b.id && len(part.Records) > 0:
		p.replicaFailures = 0
	}
	if len(part.Records) > 0 && part.Next.Offset > p.next.Offset {
		f.deliver(p, part, eff)
	}
	if part.Broken != nil {
		f.damaged(p, now, part.Broken, part.After, eff)
	}
}

// updateBounds records the log start and end offsets of a response. A follower may lag, so its end offsets count only
// if they are higher.
func (p *partition) updateBounds(now time.Time, from *broker, part *FetchedPart) {
	p.trackStandstill(now, part.HighWatermark, part.LastStable)
	p.highWatermark, p.lastStable = part.HighWatermark, part.LastStable
	if from.id == p.leader || p.readable() > p.end {
		p.end = p.readable()
	}
	if from.id == p.leader || part.HighWatermark > p.watermark {
		p.watermark = part.HighWatermark
	}
	if part.LogStart >= 0 {
		p.logStart = part.LogStart
	}
}

// readable returns the end of the readable records at the broker that responded last.
func (p *partition) readable() int64 {
	if p.lastStable >= 0 {
		return p.lastStable
	}
	return p.highWatermark
}

// trackStandstill tracks since when the last stable offset has been stuck below the high watermark.
func (p *partition) trackStandstill(now time.Time, highWatermark, lastStable int64) {
	switch {
	case lastStable < 0 || lastStable >= highWatermark:
		p.standing, p.standingReported = time.Time{}, false
	case lastStable != p.lastStable || p.standing.IsZero():
		p.standing, p.standingReported = now, false
	}
}

// standstillAt returns when to report that an open transaction blocks the partition, or zero for never.
func (f *Fetcher) standstillAt(p *partition) time.Time {
	toReport := f.cfg.Standstill > 0 && !p.standing.IsZero() && !p.standingReported
	blocked := p.state == fetching && !p.paused && p.next.Offset >= p.lastStable
	if !toReport || !blocked {
		return time.Time{}
	}
	due := p.standing.Add(f.cfg.Standstill)
	b := f.brokerOf(p)
	unconfirmed := b != nil && (b.arriving || (b.wasSlow && b.respondedAt.Before(due)))
	if unconfirmed { // the transaction may have ended since the broker wrote its last response
		return time.Time{}
	}
	return due
}

// standstill reports a blocking transaction, once until the last stable offset moves.
func (p *partition) standstill(now time.Time, eff *Effects) {
	p.standingReported = true
	p.notify(Notice{Kind: NoticeStandstill, Broker: p.leader,
		Old: Position{p.lastStable, -1}, New: Position{p.highWatermark, -1},
		Reason: fmt.Sprintf("an open transaction has kept the last stable offset at %d for %s; %d offsets after it cannot be read", p.lastStable,
			now.Sub(p.standing).Round(time.Millisecond), p.highWatermark-p.lastStable)}, eff)
}

// deliver queues a chunk for the application, and advances the fetch position past it.
func (f *Fetcher) deliver(p *partition, part *FetchedPart, eff *Effects) {
	p.servedAt = f.served
	p.adjustAppetite(len(part.Records))
	p.bufferedBytes += len(part.Records)
	p.bufferedChunks++
	p.deliver(Delivery{Chunk: &Chunk{
		From: p.next, Next: part.Next, Records: part.Records, Aborted: part.Aborted, HighWatermark: part.HighWatermark,
		LastStable: part.LastStable, LogStart: part.LogStart, TopicID: p.topicID, Owner: part.Owner}}, eff)
	p.next, p.foundIn = part.Next, -1
}

// damaged handles bytes that cannot be split into batches. It fetches them once more, and then halts the partition.
func (f *Fetcher) damaged(p *partition, now time.Time, err error, after int64, eff *Effects) {
	err = &Damage{Offset: p.next.Offset, Next: after, Err: fmt.Errorf("%w: %w", ErrCorrupt, err)}
	if p.brokenAt == p.next.Offset {
		f.halt(p, err, eff)
		return
	}
	p.brokenAt = p.next.Offset
	f.retry(p, now, p.lastFetch, err, false, eff)
}

// fetchError handles the error code of one partition in a fetch response.
func (f *Fetcher) fetchError(p *partition, now time.Time, b *broker, code errcode.Code, eff *Effects) {
	fromReplica := p.preferred == b.id
	if fromReplica && code != errcode.OffsetNotAvailable {
		f.avoidReplica(p, now, eff)
	} else if !fromReplica {
		p.dropPreferred(eff)
	}
	switch code {
	case errcode.OffsetOutOfRange:
		if fromReplica {
			return // the follower lags, or has a higher log start offset: try the leader
		}
		if p.next.Offset > p.highWatermark && f.awaitNewerLeader(p, now, waitOutOfRange, code, eff) { // the offset is above every high watermark seen so far
			return
		}
		f.reset(p, "the offset is out of range", &RangeError{p.TopicPartition, p.next.Offset, p.logStart, p.highWatermark, false}, eff)
	case errcode.OffsetNotAvailable, errcode.UnknownLeaderEpoch, errcode.UnknownServerError:
		f.retry(p, now, b.id, code, false, eff)
		eff.Refresh = eff.Refresh || code == errcode.UnknownLeaderEpoch // see lookupError
	case errcode.TopicAuthorizationFailed:
		f.retry(p, now, b.id, code, true, eff)
		eff.Refresh = true
	case errcode.CorruptMessage:
		f.damaged(p, now, code, -1, eff)
	default:
		if !code.Retriable() {
			f.halt(p, code, eff)
			return
		}
		f.retry(p, now, b.id, code, false, eff)
		eff.Refresh = true
	}
}

// denied reports whether metadata says that the topic is unauthorized or invalid.
func (f *Fetcher) denied(p *partition) bool {
	_, code, _ := f.view.Topic(p.Topic)
	return code == errcode.TopicAuthorizationFailed || code == errcode.InvalidTopicException
}

// whyNoLeader returns the error for a partition whose metadata has no usable leader.
func (f *Fetcher) whyNoLeader(p *partition) error {
	if _, code, known := f.view.Topic(p.Topic); known && code != errcode.None {
		return code
	}
	l := f.view.Leader(p.TopicPartition)
	if l.Code != errcode.None {
		return fmt.Errorf("%w: %w", ErrNoLeader, l.Code)
	}
	if p.leader >= 0 {
		return fmt.Errorf("%w: broker %d is not in the metadata", ErrNoLeader, p.leader)
	}
	return ErrNoLeader
}
