package machine

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A Pulse decides when a member of a share group or a streams group sends its next heartbeat, and what a failure means.
type Pulse struct {
	Session                       time.Duration
	RetryBackoff, RetryBackoffMax time.Duration

	// Epoch is that of the next heartbeat. Zero joins.
	Epoch int32
	// Unsure says that an answer may have been lost since the last one that arrived.
	Unsure bool

	heard      time.Time // when the last heartbeat with an answer was sent
	backoff    time.Duration
	impatience time.Duration
}

// A Verdict says what follows a heartbeat that failed.
type Verdict int

// The verdicts.
const (
	BeatAgain Verdict = iota // the member keeps what it has
	JoinAgain                // the member has lost what it had
	GiveUp                   // the group refuses the member
)

// firstImpatience is how soon a member without work asks again. The pause doubles each time. The coordinator needs a moment to make
// state or topics, and computes an assignment once a second.
const firstImpatience = 50 * time.Millisecond

// Answered takes the answer to a heartbeat, and returns the pause before the next one. idle says that the member has no work.
func (p *Pulse) Answered(sent time.Time, epoch int32, interval time.Duration, idle bool) time.Duration {
	p.Epoch, p.Unsure, p.heard, p.backoff = epoch, false, sent, 0
	interval = max(min(interval, p.Session/3), firstImpatience)
	if !idle {
		p.impatience = 0
		return interval
	}
	p.impatience = min(max(2*p.impatience, firstImpatience), interval)
	return p.impatience
}

// Deadline is how long the member waits for an answer. From then on the group may give its work to others.
func (p *Pulse) Deadline(now time.Time) time.Time {
	if p.Epoch == 0 {
		return now.Add(p.Session)
	}
	return p.heard.Add(p.Session)
}

// Failed takes the failure of a heartbeat. final says that the same request would fail again.
func (p *Pulse) Failed(now time.Time, err error, final bool) (Verdict, time.Duration) {
	p.backoff = min(max(2*p.backoff, p.RetryBackoff), p.RetryBackoffMax)
	left := p.Deadline(now).Sub(now)
	switch {
	case left <= 0, errors.Is(err, errcode.UnknownMemberId), errors.Is(err, errcode.FencedMemberEpoch),
		errors.Is(err, errcode.GroupIdNotFound) && p.Epoch > 0:
		p.Epoch, p.Unsure = 0, true
		return JoinAgain, p.backoff
	case errors.Is(err, errcode.UnreleasedInstanceId) && p.Unsure: // the member's own last session may still hold the id
	case final:
		return GiveUp, 0
	}
	var answered errcode.Code
	p.Unsure = p.Unsure || p.Epoch > 0 || !errors.As(err, &answered)
	return BeatAgain, min(p.backoff, left)
}

// Hint says what to do about a code that ends a member. It may be empty.
func Hint(code errcode.Code) string { return hints[code] }
