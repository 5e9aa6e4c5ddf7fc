package watch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
)

const (
	// commitInterval is the default of most consumers, with a second for the poll.
	commitInterval = 6 * time.Second
	// stallAlone is how long a partition may stand still in any group. Kafka Connect commits only once a minute.
	stallAlone = 70 * time.Second
	// stallAmongOthers is that time if the same member keeps up with other partitions meanwhile.
	stallAmongOthers = 20 * time.Second
	// excusedOwners is how many members in a row get their own time for a first commit. A deploy hands a partition on a
	// few times. A consumer that crashes at one record does so forever.
	excusedOwners = 3
	// backlogAge is the age from which the records after a fresh commit are a backlog.
	backlogAge = 2 * commitInterval
	// trendTime is how long the lag must grow before the input counts as too fast.
	trendTime = 20 * time.Second
)

// findCauses looks for the causes while the caller continues its poll. await returns them in the order of the groups.
func (w *Watcher) findCauses(ctx context.Context, adm *admin.Admin, samples []facts.GroupSample) (await func() [][]facts.Cause) {
	found := make(chan [][]facts.Cause, 1)
	go func() { // ends with its timeout
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		found <- w.causes.Find(ctx, adm, samples)
	}()
	return func() [][]facts.Cause { return <-found }
}

// sample returns what the polls have shown of a group. It is empty if the last one has failed.
func (g *Group) sample(row admin.GroupLag, cluster *State, now time.Time) facts.GroupSample {
	if row.Err != nil {
		return facts.GroupSample{}
	}
	lastCommit := map[string]time.Time{}
	for _, p := range g.Positions {
		if p.moved.After(lastCommit[p.reader()]) {
			lastCommit[p.reader()] = p.moved
		}
	}

	all := facts.GroupSample{Group: row.Group, SelfAssigned: g.selfAssigned(now)}
	for _, p := range g.Positions {
		one := facts.PartitionSample{TopicPartition: p.place(), Committed: p.Committed, Lag: p.Records,
			Start: p.Start, End: p.End, Lost: p.Lost, Waiting: p.aside.Records(), Moving: now.Sub(p.moved) < commitInterval}
		in := cluster.Topic(p.Topic).Partition(p.Partition)
		one.Offline = in != nil && in.Leader < 0
		if in != nil && row.Group.Type != admin.ShareGroup { // its start offset says little about its progress
			limit := g.waitLimit(&p)
			one.OnTime = now.Sub(p.standsSince) < limit // a busy member excuses a stall, but no open transaction
			if isRead := p.Member != "" || all.SelfAssigned; isRead && now.Sub(p.waitsSince) >= limit {
				one.Stalled = p.stalled(lastCommit[p.reader()], now)
			}
			one.Outpaced = p.outpaced(in.Flow, now)
		}
		all.Partitions = append(all.Partitions, one)
	}
	g.judgeGrowth(&all, now)
	return all
}

// track notes how a poll has changed the position.
func (p *Position) track(before *Position, now time.Time) {
	if before == nil || now.Sub(before.flow.seen) > Window { // the watcher has slept
		p.newOwners = 0
		p.ownedSince = now
		p.restartWait(now)
		return
	}
	if p.Committed > before.Committed {
		p.moved = now
		p.waits = p.waits.with(now.Sub(p.waitsSince))
	}
	gotRecords := before.End >= 0 && p.End > before.End
	excused := p.trackOwner(before, now)
	p.grew = !excused && (p.grew || gotRecords)
	if !before.hasWaiting() || p.Committed != before.Committed || excused {
		p.restartWait(now)
	}
}

// trackOwner counts the partition's owners since its last progress. It reports whether a change of them excuses the wait.
func (p *Position) trackOwner(before *Position, now time.Time) (excused bool) {
	upToDate := before.Committed >= 0 && !before.hasWaiting()
	rested := (before.Member == "" || !before.hasWaiting()) && now.Sub(p.ownedSince) >= stallAlone
	if p.Committed != before.Committed || upToDate || rested {
		p.newOwners = 0
	}
	if p.Member == before.Member {
		return false
	}

	p.ownedSince = now
	if p.Member != "" {
		p.newOwners++
	}
	return p.newOwners <= excusedOwners
}

// keepUnlisted remembers the positions that have vanished with their member. Kafka lists none without a commit, so a
// consumer that always crashes before its first one would seem new each time.
func (g *Group) keepUnlisted(old *Group, now time.Time) {
	g.unlisted = nil
	for _, p := range slices.Concat(old.Positions, old.unlisted) {
		if p.Committed < 0 && now.Sub(p.flow.seen) <= Window && g.Position(p.Topic, p.Partition) == nil {
			p.Member = ""
			g.unlisted = append(g.unlisted, p)
		}
	}
	slices.SortFunc(g.unlisted, func(a, b Position) int { return a.place().Compare(b.place()) })
}

// lastPosition is like Position, but also finds those of keepUnlisted.
func (g *Group) lastPosition(topic string, partition int32) *Position {
	if p := g.Position(topic, partition); p != nil {
		return p
	}
	return (&Group{Positions: g.unlisted}).Position(topic, partition)
}

func (p *Position) restartWait(now time.Time) {
	p.standsSince = now
	p.waitsSince = now
}

// excuseBusyMembers restarts the wait in all partitions of a member that has just committed a part of a backlog. Clients
// such as librdkafka drain one partition at a time, so the others only wait for their turn.
func (g *Group) excuseBusyMembers(cluster *State, now time.Time) {
	busy := map[string]bool{}
	for _, p := range g.Positions {
		in := cluster.Topic(p.Topic).Partition(p.Partition)
		if in == nil || !p.moved.Equal(now) {
			continue
		}
		backlog := float64(in.End-p.Committed) - in.Flow.between(now.Add(-backlogAge), now)
		busy[p.Member] = busy[p.Member] || backlog > 1 // one offset may be a marker
	}
	for i, p := range g.Positions {
		if busy[p.Member] {
			g.Positions[i].waitsSince = now
			g.busy = now
		}
	}
}

// hasWaiting reports whether records wait. Without a commit only new ones count: the member may have started at the end.
func (p *Position) hasWaiting() bool {
	if p.Committed < 0 {
		return p.grew
	}
	return p.Records > 0 && !p.noRecords
}

// reader identifies who commits the position. Kafka does not know the consumers that assign their own partitions, so
// there the topic stands for them.
func (p *Position) reader() string { return cmp.Or(p.Member, "topic "+p.Topic) }

// stalled returns how long the position has stood still, or 0 if that is normal. lastCommit is that of its reader.
func (p *Position) stalled(lastCommit, now time.Time) time.Duration {
	maybeMarker := p.Records == 1 && p.unreadable
	if !p.hasWaiting() || maybeMarker {
		return 0
	}

	still := now.Sub(p.waitsSince)
	isLong, othersMove := still >= stallAlone, lastCommit.Sub(p.waitsSince) >= stallAmongOthers
	isStalled := isLong || othersMove
	if p.Member == "" { // the others may be of another process, and a topic without commits may no longer be read
		isStalled = isLong && othersMove
	}
	if !isStalled {
		return 0
	}
	return still
}

// outpaced returns the rates if the lag keeps growing. Every group's lag grows between its commits, so it measures from
// commit to commit. Both halves of that time must show growth, which a single burst does not.
func (p *Position) outpaced(input Flow, now time.Time) facts.Rates {
	commits := p.flow.steps
	if len(commits) < 3 {
		return facts.Rates{}
	}
	first, last := commits[0], commits[len(commits)-1]
	middle := commits[len(commits)/2]
	rates := func(from, to step) facts.Rates {
		seconds := to.to.Sub(from.to).Seconds()
		return facts.Rates{Written: input.between(from.to, to.to) / seconds, Finished: float64(to.end-from.end) / seconds}
	}

	whole := rates(first, last)
	lagAtCommit := float64(p.Records) - input.between(last.to, now)
	isBacklog := lagAtCommit > max(10, whole.Written*commitInterval.Seconds())
	isTrend := last.to.Sub(first.to) >= trendTime && grows(rates(first, middle)) && grows(rates(middle, last))
	if !isBacklog || !isTrend {
		return facts.Rates{}
	}
	return whole
}
