package group

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
)

// Cause is the kind of an Event, usually the reason for a rebalance.
type Cause string

// The causes in a history.
const (
	MemberJoined         Cause = "member joined"
	MemberLeft           Cause = "member left"
	MemberRejoined       Cause = "member rejoined"
	StaticMemberReplaced Cause = "static member replaced"
	SessionTimeout       Cause = "session timeout"
	PollIntervalExceeded Cause = "poll interval exceeded" // the member left and gave this reason
	RebalanceTimeout     Cause = "rebalance timeout"      // the member did not join, or revoke, in time
	SyncTimeout          Cause = "sync timeout"
	SubscriptionChanged  Cause = "subscription changed"
	PartitionsChanged    Cause = "partitions changed" // a subscribed topic was created, deleted or expanded
	MemberFenced         Cause = "member fenced"      // by FenceMember
	Forced               Cause = "forced"             // by ForceRebalance, or a lowered group.max.size
	WriteFailed          Cause = "write failed"
	Balanced             Cause = "balanced"  // the rebalance is complete: every member has or can fetch its assignment
	Converted            Cause = "converted" // between the classic and the consumer protocol
)

// An Event is one entry of a group's history.
type Event struct {
	At     time.Time
	Cause  Cause
	Member string // the member that caused it, or ""
	// Instance is the member's group.instance.id, "" for a dynamic one.
	Instance string
	// Reason is the reason that the member sent (KIP-800), or details of the cause.
	Reason string
	// Generation is the group's generation or epoch before the event.
	Generation int32
}

// historyLimit bounds the history of one group.
const historyLimit = 1000

// history is what happened to a group, oldest first, in memory only.
type history struct {
	events []Event
	// These fields are not worth a record: the last epoch that became Stable, and the last resolution of regular
	// expressions.
	balanced        int32
	resolvedAt      int64
	resolvedVersion int64
	// sees holds, for each regular expression, which topics the last member that sent it is authorized for. A missing
	// entry allows all topics.
	sees map[string]func(topic string) bool
}

// setAuthorized records which topics a regular expression may match.
func (h *history) setAuthorized(pattern string, sees func(topic string) bool) {
	if pattern == "" || sees == nil {
		return
	}
	if h.sees == nil {
		h.sees = make(map[string]func(string) bool)
	}
	h.sees[pattern] = sees
}

func (h *history) add(e Event) {
	if len(h.events) == historyLimit {
		h.events = append(h.events[:0], h.events[historyLimit/2:]...)
	}
	h.events = append(h.events, e)
}

// note adds an event to the group's history.
func (c groupContext) note(now time.Time, generation int32, e Event) {
	e.At, e.Generation = now, generation
	c.g.history.add(e)
}

// noteWritten adds the event once the records in out are written.
func (c groupContext) noteWritten(generation int32, e Event, out *coordinator.Result) {
	out.Written = append(out.Written, func(now time.Time, _ *coordinator.Result) { c.note(now, generation, e) })
}

// noteBalance adds a Balanced event, once per epoch, when the group is Stable.
func (c groupContext) noteBalance(now time.Time, epoch int32) {
	if c.g.history.balanced != epoch && c.g.protocol.currentState() == Stable {
		c.g.history.balanced = epoch
		c.note(now, epoch, Event{Cause: Balanced})
	}
}
