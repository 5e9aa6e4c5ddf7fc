package dispatch

import (
	"cmp"
	"time"
)

// A drain waits for the calls that run. The next owner would repeat what is finished after an unfinished record, so a
// drain also starts the calls that close such gaps. But a hot or failing key can have hundreds, and the whole group may
// be waiting. So they start only for drainGrace, plus drainCalls times the longest call that succeeds meanwhile. While
// calls succeed side by side, no single key is to blame, and that time begins anew, up to drainLimit.
//
// If the keys are used evenly, they have merely drifted apart, and the drain lasts until the gaps are closed. That does
// not apply to an eager rebalance, in which all partitions of the group stand still meanwhile.
//
// In no case does a call start that the deadline of the drain is likely to cancel.
const (
	drainGrace = 5 * time.Second
	drainCalls = 3
	drainLimit = 20 * time.Second
	evenKeys   = 5 // no key has more than one in so many records
)

// A Drain decides until when calls may start for a partition that is being revoked. The zero value allows none.
type Drain struct {
	began  time.Time
	eager  bool
	inARow int           // calls that close the gaps, or zero if a hot key has caused them
	starts time.Duration // for how long calls may start, but for the deadline
	margin time.Duration // what a call may need before the deadline
}

// Gaps describes the records of a partition when its drain begins.
type Gaps struct {
	Records  int // that the committed offset has not passed
	OfOneKey int // the unfinished ones of the key that is furthest behind
}

// NewDrain begins a drain. timeout is the option DrainTimeout, or zero.
func NewDrain(now time.Time, timeout time.Duration, eager bool, gaps Gaps) Drain {
	d := Drain{began: now, eager: eager, starts: cmp.Or(timeout, drainGrace)}
	if gaps.OfOneKey*evenKeys <= gaps.Records {
		d.inARow = gaps.OfOneKey
	}
	return d
}

// A Success is a call that has succeeded during a drain.
type Success struct {
	Took       time.Duration
	Longest    time.Duration // of all calls that have succeeded since Run began
	SideBySide bool          // another call of the partition still runs
}

// Note takes a success. At the deadline, the calls that still run are cancelled.
func (d *Drain) Note(now, deadline time.Time, s Success) {
	likely := min(s.Longest, drainCalls*s.Took) // a single slow call of last week says nothing
	d.margin = max(d.margin, likely+likely/10)

	d.starts = max(d.starts, drainGrace+drainCalls*s.Took)
	lasted := now.Sub(d.began).Truncate(time.Second)
	if s.SideBySide {
		d.starts = max(d.starts, min(lasted+drainGrace, drainLimit))
	}

	limit := deadline.Sub(d.began)
	if d.eager {
		limit = min(limit, drainLimit)
	}
	if d.inARow > 0 && time.Duration(d.inARow)*s.Took < limit {
		d.starts = max(d.starts, min(lasted+drainGrace+drainCalls*s.Took.Truncate(time.Second), limit))
	}
}

// StartsUntil returns the time from which no call starts.
func (d *Drain) StartsUntil(deadline time.Time) time.Time {
	return d.began.Add(min(d.starts, deadline.Sub(d.began)-d.margin))
}

// Began reports whether it is not the zero value.
func (d *Drain) Began() bool { return !d.began.IsZero() }
