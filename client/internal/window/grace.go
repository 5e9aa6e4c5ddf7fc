package window

import "time"

// Grace is the extra time that Gauge.Extension has given to a write on one connection. The writes behind it share that
// time, because they wait for it. It ends with the responses to that write: a broker that hangs afterwards must be
// noticed in the usual time. Writes are numbered from 1.
type Grace struct {
	write uint64    // the latest one that needs extra time; zero if there is none
	until time.Time // timeouts count from then
}

// Grant returns the extra time of a write that needs d for itself.
func (g *Grace) Grant(now time.Time, write uint64, d time.Duration) time.Duration {
	extra := max(d, g.left(now))
	if d > 0 {
		g.write, g.until = write, now.Add(extra)
	}
	return extra
}

// End is called after each response, with the oldest write that still waits for one. It reports whether the extra time
// has ended, and how much of it was left. The waiting writes lose that much.
func (g *Grace) End(now time.Time, waiting uint64) (left time.Duration, ended bool) {
	if g.write == 0 || waiting <= g.write {
		return 0, false
	}
	left = g.left(now)
	*g = Grace{}
	return left, true
}

func (g *Grace) left(now time.Time) time.Duration {
	if !now.Before(g.until) {
		return 0
	}
	return g.until.Sub(now)
}
