package machine

import "time"

// Pace measures how fast the application takes the records of a share group, and decides how many to fetch. A record that waits here
// is locked: no other member can process it.
type Pace struct {
	since        time.Time
	last, recent int // records finished in the step before, and in this one
}

const (
	// paceStep is the unit of measuring. A member fetches ahead what it has finished in the last one to two steps.
	paceStep = 250 * time.Millisecond
	// fastPace is the number of records in that time from which on even a very large batch is done long before its lock ends.
	fastPace = 2000
)

// Finished counts a reader that comes back for another record.
func (p *Pace) Finished(now time.Time) {
	p.count(now)
	p.recent++
}

func (p *Pace) count(now time.Time) int {
	if age := now.Sub(p.since); age >= 2*paceStep {
		*p = Pace{since: now}
	} else if age >= paceStep {
		*p = Pace{since: p.since.Add(paceStep), last: p.recent}
	}
	return p.last + p.recent
}

// Room returns how many records to fetch now, up to most. idle readers wait for a record, and ready records wait for a reader.
func (p *Pace) Room(idle, ready, most int) int {
	ahead := min(p.last+p.recent, most-1) // with most = 1, nothing is fetched ahead
	if ready > idle+ahead/2 {
		return 0
	}
	return min(idle+ahead-ready, most)
}

// Fast reports whether the application can take whole batches of any size. It also brings Room up to date.
func (p *Pace) Fast(now time.Time) bool { return p.count(now) >= fastPace }

// Burst is about the number of records that the application finishes in 50 ms, up to the locks of four partitions. To ask for so
// many at once saves requests, and keeps no other member waiting.
func (p *Pace) Burst() int { return min((p.last+p.recent)/8, 8000) }
