package watch

import (
	"cmp"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
)

const (
	// rateTime is the time over which a rate is measured. It has two commits of most consumers.
	rateTime = 10 * time.Second
	// maxCommits limits the commits that a group's progress keeps.
	maxCommits = 300
)

// progress follows the sums of a group's offsets. Java's consumer and librdkafka drain one partition at a time. There
// the lag shrinks, and the others do not commit, so no single partition shows whether the group keeps up.
type progress struct {
	written, finished int64    // offsets since the first poll
	commits           []commit // only appended to, so older states can share it
	trend             []commit // likewise; those since the lag has been growing, for at most History
}

// commit is the progress just after a commit. Every group's lag grows between its commits, so only these are compared.
type commit struct {
	at                time.Time
	written, finished int64
	lag               int64
	input             float64 // records per second in the rateTime before it
}

func ratesBetween(from, to commit) facts.Rates {
	seconds := to.at.Sub(from.at).Seconds()
	return facts.Rates{Written: float64(to.written-from.written) / seconds, Finished: float64(to.finished-from.finished) / seconds}
}

// exceeds reports whether one rate is higher than the inexact times of polls can explain.
func exceeds(rate, other float64) bool { return rate > 1.05*other }

func grows(r facts.Rates) bool     { return exceeds(r.Written, r.Finished) }
func catchesUp(r facts.Rates) bool { return exceeds(r.Finished, r.Written) }

// noteProgress adds what a poll has found. It starts again if the offsets cannot be compared with those before.
func (g *Group) noteProgress(old *Group, cluster *State, now time.Time) {
	latest, committed := commit{at: now}, false
	for i := range g.Positions {
		p := &g.Positions[i]
		mayBeRead := p.Member != "" || len(g.Members) == 0 || !p.moved.IsZero()
		if !mayBeRead {
			continue
		}
		committed = committed || p.moved.Equal(now)
		latest.lag += max(p.Records, 0)
		if in := cluster.Topic(p.Topic).Partition(p.Partition); in != nil {
			latest.input += in.Flow.rate(now, cluster.Since, rateTime)
		}

		before := old.Position(p.Topic, p.Partition)
		if !p.continues(before, now) {
			g.progress.commits, g.progress.trend = nil, nil
			continue
		}
		g.progress.written += p.End - before.End
		g.progress.finished += p.flow.offset - before.flow.offset
	}

	if committed && g.Type != string(admin.ShareGroup) { // its start offset says little about its progress
		latest.written, latest.finished = g.progress.written, g.progress.finished
		g.progress.add(latest, max(Window, 2*g.waits.usual()))
	}
}

// continues reports whether only records and commits lie between two polls, and no reset, first commit or long gap.
func (p *Position) continues(before *Position, now time.Time) bool {
	if before == nil || now.Sub(before.flow.seen) > Window {
		return false
	}
	isFirstCommit := before.Committed < 0 && p.Committed >= 0
	return p.Committed >= before.Committed && !isFirstCommit && min(p.End, before.End) >= 0
}

// add keeps the commits of the given time, and at least three.
func (s *progress) add(c commit, keep time.Duration) {
	s.commits = appendCommit(s.commits, c, keep)
	if s.trend == nil {
		if s.isOutpaced() {
			s.trend = slices.Clone(s.commits)
		}
		return
	}

	// With KIP-848, Java commits a varying part of what it has finished. So a trend outlasts a few commits that hide it.
	s.trend = appendCommit(s.trend, c, max(keep, History))
	if catchesUp(s.rates()) || !s.hasBacklog() || !grows(s.trendRates()) {
		s.trend = nil
	}
}

func appendCommit(all []commit, c commit, keep time.Duration) []commit {
	all = append(all, c)
	for len(all) > maxCommits || (len(all) > 3 && c.at.Sub(all[0].at) > keep) {
		all = all[1:]
	}
	return all
}

// trendRates returns the rates since the lag has been growing. They are zero if it does not grow.
func (s progress) trendRates() facts.Rates { return progress{commits: s.trend}.rates() }

// hasBacklog reports whether the last commit has left more than the input between two commits. It needs two of them.
func (s progress) hasBacklog() bool {
	first, last := s.commits[0], s.commits[len(s.commits)-1]
	interval := max(commitInterval, last.at.Sub(first.at)/time.Duration(len(s.commits)-1))
	return float64(last.lag) > max(10, s.rates().Written*interval.Seconds())
}

// rates returns the rates from the first commit to the last. They are zero before the second one.
func (s progress) rates() facts.Rates {
	if len(s.commits) < 2 {
		return facts.Rates{}
	}
	return ratesBetween(s.commits[0], s.commits[len(s.commits)-1])
}

// isOutpaced reports whether a backlog keeps growing.
func (s progress) isOutpaced() bool {
	n, whole := len(s.commits), s.rates()
	if !grows(whole) {
		return false
	}
	first, last := s.commits[0], s.commits[n-1]
	length := last.at.Sub(first.at)
	if !s.hasBacklog() || length < trendTime {
		return false
	}

	// A single burst does not show in both halves. A slow consumer may need minutes for a third commit, so until then
	// the input must still be fast.
	if n == 2 {
		return exceeds(last.input, whole.Finished)
	}
	half := first.at.Add(length / 2)
	middle := slices.MinFunc(s.commits[1:n-1], func(a, b commit) int { return cmp.Compare(a.at.Sub(half).Abs(), b.at.Sub(half).Abs()) })
	return grows(ratesBetween(first, middle)) && grows(ratesBetween(middle, last))
}

// judgeGrowth says in a sample whether the input is faster than the group. The sums decide. The partitions keep their
// own rates, so that a hot one can be named.
func (g *Group) judgeGrowth(all *facts.GroupSample, now time.Time) {
	trend := g.progress.trendRates()
	var located float64
	for i := range all.Partitions {
		p := &all.Partitions[i]
		if catchesUp(g.progress.rates()) {
			p.Outpaced = facts.Rates{}
		}
		located += p.Outpaced.Written - p.Outpaced.Finished
	}

	// A partition that stands still also makes the sum grow. But then no member commits a part of a backlog.
	isBusy := now.Sub(g.busy) < max(stallAlone, clearlyLonger(g.waits.usual()))
	isSpread := located < 0.8*(trend.Written-trend.Finished)
	if isBusy && isSpread {
		all.Outpaced = trend
	}
}

// rateOfRareCommits returns the finished records per second of a group that would seem idle between its commits.
func (g *Group) rateOfRareCommits(now time.Time) (_ float64, ok bool) {
	commits := g.progress.commits
	var longestGap time.Duration
	for i := 1; i < len(commits); i++ {
		longestGap = max(longestGap, commits[i].at.Sub(commits[i-1].at))
	}
	if min(longestGap, g.waits.usual()) <= rateTime {
		return 0, false
	}
	return g.progress.rates().Finished, now.Sub(commits[len(commits)-1].at) < clearlyLonger(longestGap)
}
