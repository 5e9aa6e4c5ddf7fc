package watch

import (
	"slices"
	"time"
)

// waits has how long records waited before each of the last commits, the newest first. Kafka does not report how often
// a group commits: that may be every 5 s, or at each checkpoint of Flink, or when a sink closes a file.
type waits [8]time.Duration

func (w waits) with(wait time.Duration) waits {
	copy(w[1:], w[:])
	w[0] = wait
	return w
}

// usual returns the longest wait, but at most twice the second longest. So one stall does not excuse the next.
func (w waits) usual() time.Duration {
	slices.Sort(w[:])
	return min(w[len(w)-1], 2*w[len(w)-2])
}

// clearlyLonger returns the time from which a wait is no longer like the given one.
func clearlyLonger(wait time.Duration) time.Duration { return wait * 3 / 2 }

// noteWaits learns the group's habits from the commits that this poll has found.
func (g *Group) noteWaits(old *Group, now time.Time) {
	var longest time.Duration
	committed := old.isNew && len(g.Positions) > 0
	for _, p := range g.Positions {
		if p.moved.Equal(now) {
			longest = max(longest, p.waits[0])
			committed = true
		}
	}

	g.isNew = false
	if committed {
		g.waits = g.waits.with(longest)
		g.commitsAlone++
	}
	if len(g.Members) > 0 {
		g.commitsAlone = 0
	}
}

// waitLimit returns how long records may wait in a partition. A sink may commit a quiet partition less often than the
// others, so the partition's own waits count too.
func (g *Group) waitLimit(p *Position) time.Duration {
	return clearlyLonger(max(g.waits.usual(), p.waits.usual()))
}

// selfAssigned reports whether a consumer commits without being a member. One or two such commits may be resets.
func (g *Group) selfAssigned(now time.Time) bool {
	if g.commitsAlone < 3 {
		return false
	}
	overdue := false
	for i := range g.Positions {
		p := &g.Positions[i]
		limit := max(stallAlone, g.waitLimit(p))
		if now.Sub(p.moved) < limit {
			return true
		}
		overdue = overdue || (p.hasWaiting() && now.Sub(p.waitsSince) >= limit)
	}
	return !overdue
}
