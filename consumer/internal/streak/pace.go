package streak

import "time"

const (
	// Worth is the least number of records for which a streak pays. Fewer are handed out one by one.
	Worth = 16
	// CheckEvery is the interval of Work.Check. A call that blocks holds up other keys for at most two intervals.
	CheckEvery = time.Millisecond

	// quickCall is about what it costs to hand out a single record under a contended lock. For a quicker handler, more
	// workers on one partition would only wait for that lock.
	quickCall = 2 * time.Microsecond
	// maxShare limits the partitions that count in Pace.Note. A call that waits for any I/O is then never quick.
	maxShare = 4

	enough    = time.Millisecond      // the credit from which handlers count as quick
	maxCredit = 16 * time.Millisecond // so that a long quick past is soon forgotten
	maxCost   = 4 * time.Millisecond  // of one slow call: the operating system may only have preempted its thread
)

// Pace decides whether handlers are quick enough for streaks. It keeps a credit, to which quick calls add and from
// which slow ones take. The zero value has none, so Run begins with single records.
type Pace struct {
	credit time.Duration
}

// Note counts calls that took that long together, while that many partitions had records to process. Streaks of
// different partitions run concurrently, so with more partitions they pay for slower handlers.
func (p *Pace) Note(calls int, took time.Duration, partitions int) {
	allowed := time.Duration(calls*min(max(partitions, 1), maxShare)) * quickCall
	p.credit = min(max(p.credit+max(allowed-took, -maxCost), -maxCost), maxCredit)
}

// Quick reports whether streaks should begin.
func (p *Pace) Quick() bool { return p.credit >= enough }
