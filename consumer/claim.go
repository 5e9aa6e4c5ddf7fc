package consumer

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// claim is one partition, from its assignment to this member until it is revoked or lost. It carries out the decisions
// of machine.Claim. The fields from state on are protected by group.mu.
type claim struct {
	TopicPartition
	g        *group
	lifetime context.Context // ends, with the cause, when the claim ends or its drain times out
	end      context.CancelCauseFunc

	ownership    context.Context // from the member: ends when the partition is revoked or lost
	state        machine.Claim
	cell         *fetch.Cell // nil until fetching starts
	start        where       // target of a Seek that came before fetching started
	startErr     error       // error of the last attempt to find the start offset
	committed    position    // the group's offset, as far as known; Offset is -1 if none
	repeatAt     time.Time   // when to send that commit again (see repeatAfter); zero: never
	first        int64       // first offset that was delivered; -1 if none
	deliveredEnd int64       // offset after the last record that may have been delivered, or -1
	overdue      bool        // the drain timed out with records in progress
	missed       bool        // noteMissed has run

	paused      bool         // by the application
	incarnation *incarnation // never nil
	ending      context.Context
	beginEnding context.CancelCauseFunc // cancels ending when the revocation begins

	tracker   tracker     // never nil
	loop      loopTracker // the tracker while no pump runs
	throttled bool        // the tracker wants no more records for now
}

func newClaim(g *group, tp TopicPartition, ownership context.Context) *claim {
	c := &claim{TopicPartition: tp, g: g, ownership: ownership, committed: nowhere, first: -1, deliveredEnd: -1}
	c.incarnation = &incarnation{claim: c}
	c.lifetime, c.end = context.WithCancelCause(context.Background())
	c.ending, c.beginEnding = context.WithCancelCause(context.Background())
	c.loop = loopTracker{cl: c, committed: -1, txnOffset: nowhere, portionOffset: -1}
	c.tracker = &c.loop
	return c
}

// reading reports whether records of the partition may be delivered. g.mu is held.
func (c *claim) reading() bool { return c.state.State() == machine.ClaimReading }

// revoked reports whether the partition is being revoked, or the claim has ended. g.mu is held.
func (c *claim) revoked() bool { return c.state.State() > machine.ClaimReading }

// alive reports whether offsets of the partition may still be committed. It also checks the member's context, which
// ends before the rebalance listener hears of a loss. g.mu is held.
func (c *claim) alive() bool { return c.state.State() != machine.ClaimEnded && !c.lost() }

// lost reports whether the member has lost the partition without an orderly revocation.
func (c *claim) lost() bool {
	if c.ownership.Err() == nil {
		return false
	}
	cause := context.Cause(c.ownership)
	return !errors.Is(cause, ErrRevoked) && !errors.Is(cause, groupmember.ErrClosed)
}

// done returns the position below which all records are processed. Its offset is -1 if there is nothing to commit. g.mu
// is held.
func (c *claim) done() position {
	if c.cell != nil {
		c.followTopic()
	}
	return c.tracker.Frontier()
}

// inUse reports whether the application is still processing records of the partition. g.mu is held.
func (c *claim) inUse() bool { return c.tracker.Busy() }

// track replaces the claim's tracker. The contexts of the old one's handlers end with cause. g.mu is held.
func (c *claim) track(t tracker, cause error) {
	c.tracker.Close(cause)
	c.tracker = t
	if c.throttled {
		c.throttle(false)
	}
}

// freeze makes at the last offset to commit. g.mu is held, and the claim is revoked.
func (c *claim) freeze(at position, cause error) { c.track(finalTracker{at, c.pumped()}, cause) }

// frozen reports whether freeze was called. g.mu is held.
func (c *claim) frozen() bool {
	_, frozen := c.tracker.(finalTracker)
	return frozen
}

// pumped reports whether the records have gone through a pump, and not straight to a loop. g.mu is held.
func (c *claim) pumped() bool {
	if t, frozen := c.tracker.(finalTracker); frozen {
		return t.pumped
	}
	return c.tracker != &c.loop
}

// stop stops fetching the partition and delivering its records. g.mu is held.
func (c *claim) stop(cause error) {
	c.beginEnding(cause)
	c.rememberTopic()
	c.g.cfg.Driver.Step(machine.Removed{TopicPartition: c.TopicPartition})
	if c.pumped() {
		c.followTopic()
	}
	c.tracker.Drain()
}

// throttle stops or resumes fetching for the tracker. g.mu is held.
func (c *claim) throttle(on bool) {
	c.throttled = on
	c.syncPause()
}

// syncPause pauses the partition if the application or backpressure requires it, and resumes it otherwise. g.mu is held.
func (c *claim) syncPause() {
	switch {
	case !c.reading():
	case c.paused || c.throttled:
		c.g.cfg.Driver.Step(machine.Paused{TopicPartition: c.TopicPartition})
	default:
		c.g.cfg.Driver.Step(machine.Resumed{TopicPartition: c.TopicPartition})
	}
}
