package machine

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A Pulse schedules the heartbeats of a member of a share group or a streams group, and classifies their failures.
type Pulse struct {
	Session                       time.Duration
	RetryBackoff, RetryBackoffMax time.Duration

	// Epoch is that of the next heartbeat. Zero joins.
	Epoch int32
	// Unsure says that a response may have been lost since the last one that arrived.
	Unsure bool

	heard    time.Time // send time of the last successful heartbeat
	changed  time.Time // send time of the last one whose response had a new epoch
	failures int       // heartbeats in a row that failed
	idle     int       // successful heartbeats in a row without an assignment
}

// A Verdict is the member's next action after a failed heartbeat.
type Verdict int

// The values of Verdict.
const (
	BeatAgain Verdict = iota // retry; the member keeps its assignment
	JoinAgain                // rejoin; the assignment is lost
	GiveUp                   // the group has rejected the member
)

// firstIdleInterval is the first heartbeat interval of a member without an assignment. It doubles each time. The
// coordinator needs a moment to create state or topics, and computes an assignment once a second.
const firstIdleInterval = 50 * time.Millisecond

// Answered records a successful heartbeat, and returns the wait before the next one. idle says that the member has no
// assignment.
func (p *Pulse) Answered(sent time.Time, epoch int32, interval time.Duration, idle bool) time.Duration {
	if epoch != p.Epoch {
		p.changed = sent
	}
	p.Epoch = epoch
	p.Unsure = false
	p.heard = sent
	p.failures = 0
	interval = max(min(interval, p.Session/3), firstIdleInterval)
	if !idle {
		p.idle = 0
		return interval
	}
	p.idle++
	return backoff.Exponential{First: firstIdleInterval, Most: interval}.Exact(p.idle)
}

// Sooner shortens the wait that Answered has returned, so that the member learns of a change soon. now is when the
// response came, and interval is the coordinator's.
func (p *Pulse) Sooner(now time.Time, wait, interval time.Duration) time.Duration {
	return min(wait, extraHeartbeatAfter(now.Sub(p.changed), now.Sub(p.heard), interval))
}

// Deadline returns until when the member waits for a response. After that, the group may reassign its work.
func (p *Pulse) Deadline(now time.Time) time.Time {
	if p.Epoch == 0 {
		return now.Add(p.Session)
	}
	return p.heard.Add(p.Session)
}

// Failed records a failed heartbeat, and returns the next action and the wait before it. final says that a retry would
// fail too.
func (p *Pulse) Failed(now time.Time, err error, final bool) (Verdict, time.Duration) {
	p.failures++
	delay := backoff.Exponential{First: min(p.RetryBackoff, p.RetryBackoffMax), Most: p.RetryBackoffMax}.Exact(p.failures)
	left := p.Deadline(now).Sub(now)
	switch {
	case left <= 0, errors.Is(err, errcode.UnknownMemberId), errors.Is(err, errcode.FencedMemberEpoch),
		errors.Is(err, errcode.GroupIdNotFound) && p.Epoch > 0:
		p.Epoch, p.Unsure = 0, true
		return JoinAgain, delay
	case errors.Is(err, errcode.UnreleasedInstanceId) && p.Unsure: // the member's own last session may still hold the id
	case final:
		return GiveUp, 0
	}
	var code errcode.Code
	p.Unsure = p.Unsure || p.Epoch > 0 || !errors.As(err, &code)
	return BeatAgain, min(delay, left)
}

// Hint says what to do about a code that ends a member. It may be empty.
func Hint(code errcode.Code) string { return hints[code] }
