package machine

import "time"

var zeroTime time.Time

const (
	// heldWait limits MaxWait of a fetch that leaves out a partition of its broker, because of a full buffer or a
	// lookup. That partition can only join the next fetch, and must not wait fetch.max.wait.ms for it.
	heldWait = 50 * time.Millisecond
	// leastWait is the least MaxWait of a fetch that leaves out a partition which was just paused or has just filled
	// its buffer. A fast application wants that partition again at once. So the wait begins here, and grows with the
	// time for which the partition has been left out.
	leastWait = 10 * time.Millisecond
	// maxChunks limits the buffered chunks of one partition, however small they are.
	maxChunks = 64
	// placeWait is how long a partition without a known leader shortens the fetches of all brokers, since any of them
	// may lead it. It covers the first metadata requests.
	placeWait = 5 * time.Second
)

// round collects the work for one broker during one call of plan.
type round struct {
	used     bool         // a partition is read from the broker
	want     []*partition // active partitions to fetch
	held     int          // partitions left out because their buffers are full
	pending  int          // partitions left out because of a lookup or a backoff
	starving bool         // a partition to fetch has nothing buffered
	leftOut  time.Time    // the latest partition.leftOut of those that are paused or held
	offsets  *Lookup
	epochs   *Lookup

	most         int  // see Rationed: the limit of the response, if it is not zero
	betweenTurns bool // want has no backlogs
}

func (r *round) leaveOut(since time.Time) {
	if since.After(r.leftOut) {
		r.leftOut = since
	}
}

// roundOf returns the round of a broker from which a partition is read.
func (f *Fetcher) roundOf(broker int32) *round {
	r := &f.broker(broker).round
	r.used = true
	return r
}

// plan looks at the active partitions and makes the requests that can be sent now.
func (f *Fetcher) plan(now time.Time, eff *Effects) {
	for _, b := range f.brokers {
		if isDue(b.quiet.until, now) {
			f.activateAll(b)
		}
	}
	active := f.active.sweep()
	for _, p := range active {
		p.delayedUntil = pending(p.delayedUntil, now)
		if isDue(f.reportAt(p), now) {
			f.report(p, now, p.lastFetch, eff)
		}
	}
	if f.view == nil {
		return
	}

	for _, b := range f.brokers {
		b.retryAt = pending(b.retryAt, now) // so that Deadline never returns a time in the past
		b.round = round{want: b.round.want[:0], used: b.quiet.count > 0, starving: b.quiet.count > 0}
	}
	placing := false
	for _, p := range active {
		if !f.planPartition(p, now, eff) && now.Sub(p.failing) < placeWait {
			placing = true
		}
	}
	f.planRequests(now, placing, eff)
	f.planEnds(now, eff)
}

// planRequests turns the rounds into requests. placing says that a partition may soon join any of them.
func (f *Fetcher) planRequests(now time.Time, placing bool, eff *Effects) {
	brokers := 0
	for _, b := range f.brokers {
		if b.round.used {
			brokers++
		}
	}
	if f.rationed.IsSmall != nil {
		f.ration(now, brokers)
	}

	for _, b := range f.brokers {
		r := &b.round
		if !r.used || !b.retryAt.IsZero() {
			continue
		}
		for _, l := range []*Lookup{r.offsets, r.epochs} {
			if l != nil {
				eff.Lookups = append(eff.Lookups, l)
				for _, part := range l.Parts {
					f.byName[part.TopicPartition].busy = true
				}
			}
		}
		if placing {
			r.pending++
		}
		if !b.inFlight && r.worthFetching() {
			eff.Fetches = append(eff.Fetches, f.planFetch(b, brokers, now))
		}
	}
}

// isDue reports whether t is set and has come.
func isDue(t, now time.Time) bool { return !t.IsZero() && !now.Before(t) }

// earlier returns the earlier of two deadlines, of which zero means never.
func earlier(a, b time.Time) time.Time {
	if b.IsZero() || (!a.IsZero() && a.Before(b)) {
		return a
	}
	return b
}

// pending returns t if it is in the future, and otherwise zero.
func pending(t, now time.Time) time.Time {
	if now.Before(t) {
		return t
	}
	return zeroTime
}

// planPartition adds one partition to a lookup or a fetch, or leaves it waiting. It returns false if the partition is
// not paused and has no known broker.
func (f *Fetcher) planPartition(p *partition, now time.Time, eff *Effects) (placed bool) {
	if isDue(f.standstillAt(p), now) {
		p.standstill(now, eff)
	}
	p.retryAt = pending(p.retryAt, now)
	if p.state == halted || p.busy {
		if p.busy && p.leader >= 0 {
			f.roundOf(p.leader).pending++
		}
		return true
	}
	from := f.source(p, now, eff)
	if from < 0 {
		if p.retryAt.IsZero() {
			f.retry(p, now, -1, f.whyNoLeader(p), f.denied(p), eff)
			eff.Refresh = true
		}
		return p.paused
	}
	if p.state == validating && p.leaderEpoch < 0 {
		p.state = fetching // a cluster without leader epochs, such as Event Hubs, may still return one with an offset
	}
	r := f.roundOf(from)
	switch {
	case !p.retryAt.IsZero():
		r.pending++
	case p.state == resolving:
		r.pending++
		r.offsets = r.offsets.with(p, now)
		r.offsets.Broker = from
	case p.state == validating:
		r.pending++
		r.epochs = r.epochs.with(p, now)
		r.epochs.Broker = from
		r.epochs.Epochs = true
	case p.paused, !p.delayedUntil.IsZero():
		r.leaveOut(p.leftOut)
	case p.bufferedBytes > int(max(f.cfg.MaxPartitionBytes, p.limit)) || p.bufferedChunks >= maxChunks:
		if p.leftOut.IsZero() {
			p.leftOut = now
		}
		r.leaveOut(p.leftOut)
		r.held++
	default:
		p.leftOut = zeroTime
		r.want = append(r.want, p)
		r.starving = r.starving || p.bufferedChunks == 0
	}
	return true
}

// source returns the broker for p's next request, or -1. That is the leader, except that fetches go to the preferred
// read replica until it expires (KIP-392).
func (f *Fetcher) source(p *partition, now time.Time, eff *Effects) int32 {
	if p.state == fetching && p.preferred >= 0 {
		if now.Before(p.preferredTill) {
			return p.preferred
		}
		p.dropPreferred(eff)
	}
	if p.leader >= 0 && !f.view.Broker(p.leader) {
		return -1
	}
	return p.leader
}

// Deadline returns the latest time at which the driver must step Woke, or zero if there is none.
func (f *Fetcher) Deadline() time.Time {
	var first time.Time
	if f.closed {
		return first
	}
	for _, p := range f.active.sweep() {
		if p.state != halted && !p.busy {
			first = earlier(first, p.retryAt)
		}
		first = earlier(first, p.delayedUntil)
		first = earlier(first, f.reportAt(p))
		first = earlier(first, f.standstillAt(p))
		first = earlier(first, f.endDue(p))
	}
	for _, b := range f.brokers {
		if !b.inFlight {
			first = earlier(first, b.retryAt)
		}
		first = earlier(first, f.quietEndDue(b))
		first = earlier(first, b.quiet.until)
	}
	return first
}
