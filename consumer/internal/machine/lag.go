package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// endAge is how old a partition's known end offset may be. Normally each fetch refreshes it. A partition that is
// paused, halted, under backpressure or read from a follower gets no fetch from its leader. ListOffsets refreshes it
// then, so that the lag stays right.
const endAge = 5 * time.Second

// endDue returns when to request a partition's end offset with ListOffsets, or zero for never.
func (f *Fetcher) endDue(p *partition) time.Time {
	switch b := p.fetchedBy; {
	case f.view == nil, p.endInFlight, p.next.Offset < 0, !p.retryAt.IsZero(), !f.view.Broker(p.leader):
		return time.Time{}
	case b != nil && b.inFlight && b.sentAt.Equal(p.endAt): // the fetch will bring it, unless it waits for memory
		return p.endAt.Add(f.cfg.MaxWait + endAge)
	}
	return p.endAt.Add(endAge)
}

// confirmedAt returns the send time of the last fetch whose response confirmed the high watermark. In a fetch session,
// a response that leaves the partition out confirms that it has not changed.
func (p *partition) confirmedAt() time.Time {
	if b := p.quietAt; b != nil && b.id == p.leader {
		return b.respondedAt
	}
	if p.watermark >= 0 && !p.fetchedAt.IsZero() && p.fetchedAt.Equal(p.fetchedBy.respondedAt) {
		return p.fetchedAt
	}
	return p.watermarkAt
}

// planEnds requests the end offsets that no fetch has refreshed for endAge.
func (f *Fetcher) planEnds(now time.Time, eff *Effects) {
	for _, b := range f.brokers {
		if isDue(f.quietEndDue(b), now) {
			f.activateAll(b)
		}
	}

	var lookups []*Lookup
	for _, p := range f.active.sweep() {
		if !isDue(f.endDue(p), now) {
			continue
		}
		i := slices.IndexFunc(lookups, func(l *Lookup) bool { return l.Broker == p.leader })
		if i < 0 {
			i, lookups = len(lookups), append(lookups, &Lookup{Broker: p.leader, Ends: true, at: now})
		}
		lookups[i].Parts = append(lookups[i].Parts, LookupPart{TopicPartition: p.TopicPartition,
			LeaderEpoch: p.leaderEpoch, Timestamp: timestampLatest, topicID: p.topicID})
		p.endInFlight, p.endAt = true, now
	}
	eff.Lookups = append(eff.Lookups, lookups...)
}

// ends handles the response to a lookup of end offsets. A failed lookup is repeated when the next one is due.
func (f *Fetcher) ends(now time.Time, ev OffsetsReceived, eff *Effects) {
	eff.Wake = true // for the next Deadline
	for i, part := range ev.Lookup.Parts {
		if p := f.activate(part.TopicPartition); p != nil && !p.replacedSince(part) {
			p.endInFlight = false
			if ev.Err != nil || ev.Found[i].Code != errcode.None {
				eff.Refresh = true // the leader may have moved, and no fetch would notice
			} else if p.endAt.Equal(ev.Lookup.at) { // otherwise a later fetch has a newer value
				if p.replicaLags() {
					f.avoidReplica(p, now, eff)
				}
				p.end = ev.Found[i].Offset
			}
		}
	}
}
