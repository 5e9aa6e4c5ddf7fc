package watch

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
)

const (
	// History is how long the lag of a group is remembered.
	History = 5 * time.Minute
	// maxLookups is how many records one poll reads to learn their timestamps.
	maxLookups = 32
	// estimateTime is how long the timestamps of a partition are estimated, and not read. Each read costs a login.
	estimateTime = 5 * time.Second
	// lookupTimeout limits each lookup that only adds details to the lag.
	lookupTimeout = 2 * time.Second
)

func (w *Watcher) pollGroups(ctx context.Context) time.Duration {
	adm, old := admin.New(w.source.Client).SkipOffline(), w.known()
	listing, cancel := context.WithTimeout(ctx, 3*pace(len(old.Groups), 200))
	defer cancel()
	listed, err := adm.ListGroups(listing, admin.GroupFilter{})
	groups := mergeListed(old, listed, err != nil, time.Since(w.listed) < Window)
	if err == nil {
		w.listed = time.Now()
	}
	w.update(func(s *State) { s.Groups, s.GroupsProblem = groups, problem(err) }) // publish the names first: the lag of many groups takes a while

	pause := pace(len(groups), 200)
	lagCtx, cancel := context.WithTimeout(ctx, 3*pause)
	defer cancel()
	rows := w.lags(lagCtx, adm, groups)
	cluster, now := w.known(), time.Now()
	next := make([]*Group, len(groups))
	samples := make([]facts.GroupSample, len(groups))
	for i, g := range groups {
		next[i] = g.updated(rows[g.ID], cluster, now)
		samples[i] = next[i].sample(rows[g.ID], cluster, now)
	}
	awaitCauses := w.findCauses(ctx, adm, samples)
	if i := slices.IndexFunc(next, func(g *Group) bool { return w.focus.Load() == g.ID }); i >= 0 {
		w.readTimestamps(ctx, next[i:i+1])
	}
	w.readTimestamps(ctx, next)
	for i, causes := range awaitCauses() {
		next[i].Causes = causes
		for n, p := range samples[i].Partitions {
			if at := &next[i].Positions[n]; w.causes.NothingWaits(p) {
				at.restartWait(now)                 // the next record must not inherit this time
				at.noRecords, at.read = true, p.End // readTimestamps takes an aborted record for one that waits
			}
		}
		next[i].sum(now)
	}
	w.update(func(s *State) { s.Groups = next })
	return pause
}

// mergeListed returns the listed groups, each with its data from the previous poll. If the list is partial, it keeps
// the unlisted groups, too. knewAll means that a whole list has come shortly before, so a group that old lacks is new.
func mergeListed(old *State, listed []admin.ListedGroup, partial, knewAll bool) (groups []*Group) {
	for _, l := range listed {
		groups = append(groups, cmp.Or(old.Group(l.ID),
			&Group{ID: l.ID, Type: string(l.Type), State: string(l.State), Coordinator: l.Coordinator, Lag: Unknown, isNew: knewAll}))
	}
	if partial {
		groups = append(groups, old.Groups...)
	}
	slices.SortFunc(groups, func(a, b *Group) int { return strings.Compare(a.ID, b.ID) })
	return slices.Compact(groups)
}

// lags returns a row for each group, by its id.
func (w *Watcher) lags(ctx context.Context, adm *admin.Admin, groups []*Group) map[string]admin.GroupLag {
	var ids []string
	for _, g := range groups {
		ids = append(ids, g.ID)
	}
	all := map[string]admin.GroupLag{}
	rows, _ := adm.Lag(ctx, ids...) // errors are in the rows
	known := w.awaitTopics(ctx)
	facts.AddUncommitted(ctx, adm, rows, func(topic string) int {
		return len(cmp.Or(known.Topic(topic), &Topic{}).Partitions)
	})
	for i, row := range rows {
		all[ids[i]] = row
	}
	return all
}

// updated returns the group with the result of another poll. If that poll has failed, the committed offsets stay as
// they were, and only the end offsets advance.
func (old *Group) updated(row admin.GroupLag, cluster *State, now time.Time) *Group {
	g := *old
	g.Positions = slices.Clone(old.Positions)
	g.Problem = problem(row.Err)
	if row.Err == nil {
		d := row.Group
		g.Type = string(d.Type)
		g.State = string(d.State)
		g.Assignor = d.Assignor
		g.Coordinator = d.Coordinator.ID
		g.epoch = d.Epoch
		g.Members, g.Positions = members(d), []Position{}
		for _, entry := range row.Partitions {
			before := old.lastPosition(entry.Topic, entry.Partition)
			p := *cmp.Or(before, &Position{Topic: entry.Topic, Partition: entry.Partition})
			gotRecords := p.noRecords && entry.End > p.read
			if entry.Committed < p.Committed || p.Records == 0 || gotRecords {
				p.written = time.Time{}
				p.exact = false
				p.noRecords = false
				p.read = 0
			}
			p.exact = p.exact && entry.Committed == p.Committed
			p.aside = facts.AsideListOf(entry)
			finished := p.aside.Progress(entry.Committed)
			if entry.SetAside && entry.Committed >= p.Committed { // a list only estimates its waiting records
				finished = max(finished, p.flow.offset)
			}
			p.flow = p.flow.at(now, finished)
			p.Committed = entry.Committed
			p.metadata = entry.Metadata
			p.End = entry.End
			p.Records = entry.Lag
			p.Member = cmp.Or(entry.Member, &admin.GroupMember{}).ID
			p.track(before, now)
			g.Positions = append(g.Positions, p)
		}
		g.keepUnlisted(old, now)
		g.noteWaits(old, now)
		g.Events = remember(g.Events, groupEvents(old, &g, now)...)
	}
	for i := range g.Positions {
		p := &g.Positions[i]
		p.measure(cluster.Topic(p.Topic).Partition(p.Partition), g.Type == string(admin.ShareGroup), now)
	}
	g.excuseBusyMembers(cluster, now)
	g.noteProgress(old, cluster, now)
	return &g
}

// WaitingRecords returns the unfinished records that consumer.SetAside has listed.
func (g *Group) WaitingRecords() (all []facts.WaitingRecord) {
	for _, p := range g.Positions {
		all = append(all, p.aside.Records()...)
	}
	return all
}

// Offsets returns the committed offsets of the last poll.
func (g *Group) Offsets() (all []admin.GroupOffset) {
	for _, p := range g.Positions {
		tp := admin.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		all = append(all, admin.GroupOffset{TopicPartition: tp, Offset: p.Committed, Metadata: p.metadata})
	}
	return all
}

func members(d admin.Group) []Member {
	all := []Member{}
	for _, m := range d.Members {
		assigned := map[string][]int32{}
		for _, tp := range m.Assigned {
			assigned[tp.Topic] = append(assigned[tp.Topic], tp.Partition)
		}
		all = append(all, Member{m.ID, m.InstanceID, m.ClientID, strings.TrimPrefix(m.Host, "/"), assigned, slices.Sorted(slices.Values(m.Topics))})
	}
	slices.SortFunc(all, func(a, b Member) int { return strings.Compare(a.ID, b.ID) })
	return all
}

// measure sets the lag in records. If the watcher saw the oldest uncommitted record arrive, it also estimates its
// timestamp. The partition may be nil.
func (p *Position) measure(in *Partition, share bool, now time.Time) {
	p.arrived = time.Time{}
	if in != nil && !in.Flow.seen.IsZero() {
		p.End = max(p.End, in.End)
		if in.Start > max(p.Start, p.Committed) { // the oldest record that waited is deleted
			p.exact = false
		}
		p.Start = in.Start
		if at, ok := in.Flow.passed(max(p.Committed, p.Start)); ok && p.Committed >= 0 {
			p.arrived = at
		} else if p.Committed >= in.End && now.Sub(in.Flow.seen) < 2*time.Second {
			p.arrived = in.Flow.seen
		}
	}
	if !p.exact && !p.arrived.IsZero() {
		p.written = p.arrived.Add(-p.delay)
	}
	p.Seconds = -1
	if p.Committed >= 0 && p.End >= 0 && !share { // a share group finishes records in any order, so brokers count its lag
		p.Records, p.Lost = p.aside.Backlog(p.Committed, p.Start, p.End)
	}
	offline := in != nil && in.Leader < 0 // its end is the last one that was seen
	p.AtLeast = offline || (p.Records < 0 && p.End != p.Start)
}

// noteTimestamp takes the timestamp of the oldest uncommitted record, which is zero if it has none.
func (p *Position) noteTimestamp(stamp, now time.Time) {
	p.exact = true
	if p.arrived.IsZero() || !stamp.IsZero() {
		p.written = stamp
	}
	if !p.arrived.IsZero() {
		p.stamped = now
		p.delay = p.arrived.Sub(p.written).Truncate(2 * time.Second) // an arrival is only known to a poll or two
	}
}

// readTimestamps reads the records at committed offsets whose timestamps cannot be estimated. The random order of the
// map gives each its turn over several polls.
func (w *Watcher) readTimestamps(ctx context.Context, groups []*Group) {
	waiting := map[facts.Range][]*Position{}
	for _, g := range groups {
		for i := range g.Positions {
			// A lag of 1 may be only a transaction marker, which some consumers never commit. The offset must be read
			// to know. The same holds for a larger lag that stands still.
			p := &g.Positions[i]
			maybeMarker := p.Records == 1 && p.read != p.End
			maybeStalled := p.Member != "" && p.read <= p.Committed && time.Since(p.waitsSince) > stallAmongOthers/2
			isEstimated := !p.arrived.IsZero() && time.Since(p.stamped) < estimateTime
			needsRead := (!p.exact && !isEstimated) || maybeMarker || maybeStalled
			if p.Records > 0 && needsRead {
				at := facts.Waiting(p.place(), p.Committed, p.Start, p.End)
				waiting[at] = append(waiting[at], p)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	ranges := slices.Collect(maps.Keys(waiting))
	found, _ := facts.OldestRecords(ctx, w.source.Client, ranges[:min(len(ranges), maxLookups)]) // the next poll reads the rest
	for at, oldest := range found {
		for _, p := range waiting[at] { // after an error the time stays unknown
			p.read, p.noRecords = p.End, oldest.Empty
			p.unreadable = oldest.Err != nil
			if !p.exact {
				p.noteTimestamp(oldest.Time, time.Now())
			}
		}
	}
}

// sum sets each partition's lag in seconds, and the group's totals and history.
func (g *Group) sum(now time.Time) {
	for len(g.History) > 0 && now.Sub(g.History[0].At) > History {
		g.History = g.History[1:]
	}
	g.Lag, g.Rate = Unknown, 0
	for i := range g.Positions {
		p := &g.Positions[i]
		if p.Records == 0 || p.noRecords {
			p.Seconds = 0
		} else if p.Records > 0 && !p.written.IsZero() {
			p.Seconds = max(0, now.Sub(p.written).Round(time.Millisecond).Seconds())
		}
		g.Lag = g.Lag.Plus(p.Lag)
		if len(g.History) > 0 {
			g.Rate += p.flow.rate(now, g.History[0].At, rateTime)
		}
	}
	if rate, ok := g.rateOfRareCommits(now); ok {
		g.Rate = rate
	}
	if n := len(g.History); g.Records >= 0 && (n == 0 || now.Sub(g.History[n-1].At) >= time.Second/2) {
		g.History = append(g.History, Point{now, g.Lag})
	}
}
