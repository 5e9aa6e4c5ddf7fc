package liveness

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
)

const (
	// deadAfter is the least silence that casts doubt on a connection. It is far below LateAfter, because the action
	// costs only a new connection, and callers with short deadlines fail until then.
	deadAfter = 100 * time.Millisecond
	// deadFactor is the same limit for a slower broker, in its usual response times.
	deadFactor = 4
)

// OverdueIn returns how soon a call in flight is overdue, after its caller has stopped waiting. deadline is the
// caller's, or zero. ever is false if the call's own timeout ends it first. It is also false without a deadline,
// because a cancel says nothing of how long the broker may take.
func OverdueIn(now, deadline time.Time, timeout time.Duration) (left time.Duration, ever bool) {
	left = deadline.Sub(now)
	return left, !deadline.IsZero() && left < timeout
}

// IsOverdue reports whether the deadline of a call's caller has passed without a response.
func IsOverdue(call *core.Call) bool { return call.State.Overdue }

// Suspect reports whether a connection has been silent for long enough to be dead. One that has never responded is not
// suspect: it is new, so another new one would do no better.
func (s Silence) Suspect(hasResponded bool) bool {
	return hasResponded && s.lasted >= max(deadAfter, deadFactor*s.usual)
}

// Replaceable reports whether a suspect connection with these calls should be replaced. It must have cost a caller
// its deadline. And no call may depend on the order of requests, which two connections do not keep.
func Replaceable(calls []*core.Call) bool {
	ordered := func(call *core.Call) bool { return !call.State.Unordered }
	return slices.ContainsFunc(calls, IsOverdue) && !slices.ContainsFunc(calls, ordered)
}

// MayClose reports whether a connection may be closed once its replacement has responded. A broker works only on the
// oldest request of a connection. If that is a change whose caller still waits, closing would lose its result.
func MayClose(oldest *core.Call) bool { return IsOverdue(oldest) || OnlyReads(oldest.Key) }

// Broker is what the other brokers report about a late one.
type Broker struct {
	ID     int32
	Listed bool // the metadata still has it
}

// HasLost reports whether a call belongs to another broker now. found is true if the call is for a coordinator, and a
// lookup has returned one.
func (b Broker) HasLost(call *core.Call, coordinator int32, found bool) bool {
	switch {
	case found:
		return coordinator != b.ID
	case call.Moved != nil: // only the sender knows the partitions of its request
		return call.Moved()
	}
	return !b.Listed
}
