package machine

import (
	"cmp"
	"slices"
	"time"
)

// On live traffic, most partitions are the same from one fetch to the next. An incremental fetch leaves them out
// (KIP-227), and so does the planning: a partition that is caught up, healthy and in its broker's fetch session becomes
// quiet. The broker then only counts it. All other partitions are active, and each plan visits them.
//
// That changes no decision, so making a partition active is always safe. An event must do so before it changes the
// partition: see Fetcher.activate.

// quietSet stands for the quiet partitions of one broker. Each is part of every fetch, with an unchanged offset.
type quietSet struct {
	count int
	led   int // how many of them the broker leads; it is the preferred read replica of the others

	// watermarkAt is partition.watermarkAt of those that it leads. Their endAt and fetchedAt are broker.sentAt.
	watermarkAt time.Time
	// until is no later than the first time at which one of the others needs its end offset from its leader.
	until time.Time
}

// activeList holds the active partitions. It may also hold quiet and removed ones, until the next call of sweep.
type activeList struct {
	parts    []*partition
	unsorted bool
}

func (l *activeList) add(p *partition) {
	if !p.listed {
		p.listed, l.unsorted = true, true
		l.parts = append(l.parts, p)
	}
}

// sweep returns the active partitions, in the order of partitionList.
func (l *activeList) sweep() []*partition {
	l.parts = slices.DeleteFunc(l.parts, func(p *partition) bool {
		p.listed = p.quietAt == nil && p.slot != noSlot
		return !p.listed
	})
	if l.unsorted {
		slices.SortFunc(l.parts, bySlot)
		l.unsorted = false
	}
	return l.parts
}

func bySlot(a, b *partition) int { return cmp.Compare(a.slot, b.slot) }

// mayBeQuiet reports whether the next plans would do nothing for p but fetch it from b again. p is part of the fetch
// that was just planned.
func (f *Fetcher) mayBeQuiet(p *partition, b *broker) bool {
	caughtUp := p.bufferedChunks == 0 && !p.behind() && p.watermark >= 0
	healthy := p.failing.IsZero() && p.standing.IsZero() && !p.noRack
	inSession := b.session.incremental() && p.topicID.IsZero() != b.session.byID
	switch {
	case !caughtUp, !healthy, !inSession, p.endInFlight, !f.cfg.hasPlainLimit(p):
		return false
	case b.id == p.leader:
		return p.preferred < 0 && p.watermarkAt.Equal(b.quiet.watermarkAt)
	}
	due := p.endAt.Add(endAge)
	return b.sentAt.Before(due) && due.Before(p.preferredTill)
}

// makeQuiet takes a partition out of the plans.
func (b *broker) makeQuiet(p *partition) {
	p.quietAt = b
	b.quiet.count++
	if b.id == p.leader {
		b.quiet.led++
	} else {
		b.quiet.until = earlier(b.quiet.until, p.endAt.Add(endAge))
	}
}

// activate returns a partition that the caller may change, or nil if it is not being read.
func (f *Fetcher) activate(tp TopicPartition) *partition {
	p := f.byName[tp]
	if p != nil && p.quietAt != nil {
		f.makeActive(p)
	}
	return p
}

// activateAll makes the quiet partitions of a broker active, and returns them.
func (f *Fetcher) activateAll(b *broker) []*partition {
	list := make([]*partition, 0, b.quiet.count)
	for p := range f.parts.all {
		if b.quiet.count == 0 {
			break
		}
		if p.quietAt == b {
			f.makeActive(p)
			list = append(list, p)
		}
	}
	return list
}

func (f *Fetcher) makeActive(p *partition) {
	b := p.quietAt
	p.quietAt = nil
	f.active.add(p)
	b.session.review(p.entry)

	b.quiet.count--
	if b.id == p.leader {
		b.quiet.led--
		p.watermarkAt = b.quiet.watermarkAt
		p.endAt, p.fetchedAt = b.sentAt, b.sentAt
	}
	if b.quiet.count == b.quiet.led {
		b.quiet.until = zeroTime
	}
}

// quietEndDue is endDue for the quiet partitions that a broker leads.
func (f *Fetcher) quietEndDue(b *broker) time.Time {
	switch {
	case b.quiet.led == 0:
		return zeroTime
	case b.inFlight:
		return b.sentAt.Add(f.cfg.MaxWait + endAge)
	}
	return b.sentAt.Add(endAge)
}

// omitsQuiet reports whether a fetch of want can leave the broker's quiet partitions as they are. It cannot if it has
// to be a full fetch, or if their limits may change.
func (b *broker) omitsQuiet(want []*partition, s *sizes) bool {
	restarts := func(p *partition) bool { return p.lastFetch < 0 || (b.session.byID && p.topicID.IsZero()) }
	return b.session.incremental() && s.keepsPlainLimits() && !slices.ContainsFunc(want, restarts)
}
