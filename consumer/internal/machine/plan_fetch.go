package machine

import (
	"cmp"
	"slices"
	"time"
)

// worthFetching reports whether a round is worth a fetch. Fetching a few partitions of many would produce many small
// responses. So a fetch waits until half of them have buffer space, unless one has run empty.
func (r *round) worthFetching() bool { return r.starving || len(r.want) >= max(r.held, 1) }

// maxWait returns how long the broker may hold the round's fetch, up to fetch.max.wait.ms.
func (r *round) maxWait(wait time.Duration, now time.Time) time.Duration {
	if r.held+r.pending > 0 {
		wait = min(wait, heldWait)
	}
	if !r.leftOut.IsZero() {
		wait = min(wait, max(now.Sub(r.leftOut), leastWait))
	}
	return wait
}

// planFetch builds the next fetch for one of so many brokers.
func (f *Fetcher) planFetch(b *broker, brokers int, now time.Time) *Fetch {
	r := &b.round
	sizes := sizesOf(&f.cfg, &b.link, r.want, brokers, now)
	if b.quiet.count > 0 && !b.omitsQuiet(r.want, &sizes) {
		r.want = append(r.want, f.activateAll(b)...)
	}

	// The partition that got data longest ago goes first, so that the size limit starves none. Within a fetch session
	// the broker does the same.
	slices.SortFunc(r.want, func(a, b *partition) int { return cmp.Or(cmp.Compare(a.servedAt, b.servedAt), bySlot(a, b)) })
	fetch := &Fetch{Broker: b.id, MaxWait: r.maxWait(f.cfg.MaxWait, now), ByID: b.quiet.count == 0 || b.session.byID}
	for _, p := range r.want {
		b.include(p, &sizes, now)
		fetch.NoRack = fetch.NoRack || p.noRack
		fetch.ByID = fetch.ByID && !p.topicID.IsZero()
	}
	fetch.MaxBytes = sizes.total(r.want, b.quiet.count)
	if r.most > 0 {
		fetch.MaxBytes = int32(min(int(fetch.MaxBytes), r.most))
	}
	fetch.Backlog = min(fetch.MaxBytes, int32(backlogBytes(r.want, &f.cfg)))
	b.session.next(fetch, r.want)

	f.noteTurn(b)
	b.inFlight, b.sentAt = true, now
	b.expected = min(int(fetch.MaxBytes), b.link.fit())
	b.quiet.watermarkAt = b.respondedAt
	for _, p := range r.want {
		if f.mayBeQuiet(p, b) {
			b.makeQuiet(p)
		} else {
			b.session.review(p.entry)
		}
	}
	return fetch
}

// include sets the limit of a partition, and notes that it is part of the broker's next fetch.
func (b *broker) include(p *partition, sizes *sizes, now time.Time) {
	wanted := sizes.partition(p)
	stays := wanted == p.limit || (sizes.keeps(p.limit, wanted) && b.session.omits(p.fetchPart()))
	if !stays {
		p.limit = wanted
	}
	if p.lastFetch < 0 && b.session.has(p.fetchPart()) {
		b.session.lost() // removed and added again: only a full fetch reports the end of an idle log
	}

	p.lastFetch, p.awaitsTurn = b.id, zeroTime
	if b.id == p.leader { // a follower's end offset may be stale
		p.watermarkAt = p.confirmedAt()
		p.fetchedBy = b
		p.endAt = now
		p.fetchedAt = now
	}
	p.noRack = b.id == p.leader && now.Before(p.leaderOnlyUntil)
}
