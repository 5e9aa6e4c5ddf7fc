package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// endAge is how old the end of a log may be. A fetch brings it along. While a partition is not fetched from its leader (it is paused or halted,
// a follower serves it, or the application does not get on), the leader is asked for the end alone, so that the lag stays right.
const endAge = 5 * time.Second

// endDue is when to ask for the end of a partition by itself; zero if never.
func (f *Fetcher) endDue(p *partition) time.Time {
	switch b := p.fetchedBy; {
	case f.view == nil, p.endInFlight, p.next.Offset < 0, !p.retryAt.IsZero(), !f.view.Broker(p.leader):
		return time.Time{}
	case b != nil && b.inFlight && b.sentAt.Equal(p.endAt): // an answer will have it, unless the fetch waits for memory
		return p.endAt.Add(f.cfg.MaxWait + endAge)
	}
	return p.endAt.Add(endAge)
}

// confirmedAt is when the last fetch was sent whose response has told the high watermark. In a session, a response that leaves the
// partition out says that it has not changed.
func (p *partition) confirmedAt() time.Time {
	if p.watermark >= 0 && !p.askedAt.IsZero() && p.askedAt.Equal(p.fetchedBy.answered) {
		return p.askedAt
	}
	return p.watermarkAt
}

// planEnds asks for the ends that no fetch has brought for too long.
func (f *Fetcher) planEnds(now time.Time, eff *Effects) {
	var asks []*Lookup
	for _, p := range f.parts {
		due := f.endDue(p)
		if due.IsZero() || now.Before(due) {
			continue
		}
		i := slices.IndexFunc(asks, func(l *Lookup) bool { return l.Broker == p.leader })
		if i < 0 {
			i, asks = len(asks), append(asks, &Lookup{Broker: p.leader, Ends: true, at: now})
		}
		asks[i].Parts = append(asks[i].Parts, LookupPart{TopicPartition: p.TopicPartition, LeaderEpoch: p.leaderEpoch, Timestamp: timestampLatest, topicID: p.topicID})
		p.endInFlight, p.endAt = true, now
	}
	eff.Lookups = append(eff.Lookups, asks...)
}

// ends takes the answer. A question that failed is asked again when the next one is due.
func (f *Fetcher) ends(now time.Time, ev OffsetsReceived, eff *Effects) {
	eff.Wake = true // for the next Deadline
	for i, part := range ev.Lookup.Parts {
		if p := f.byName[part.TopicPartition]; p != nil && !p.replacedSince(part) {
			p.endInFlight = false
			if ev.Err != nil || ev.Found[i].Code != errcode.None {
				eff.Refresh = true // the leader may have moved, and no fetch would tell
			} else if p.endAt.Equal(ev.Lookup.at) { // else a fetch knows better
				if p.leftBehind() {
					f.shun(p, now, eff)
				}
				p.end = ev.Found[i].Offset
			}
		}
	}
}
