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
	cl := &claim{TopicPartition: tp, g: g, ownership: ownership, committed: nowhere, first: -1, deliveredEnd: -1}
	cl.incarnation = &incarnation{claim: cl}
	cl.lifetime, cl.end = context.WithCancelCause(context.Background())
	cl.ending, cl.beginEnding = context.WithCancelCause(context.Background())
	cl.loop = loopTracker{cl: cl, committed: -1, txnOffset: nowhere, portionOffset: -1}
	cl.tracker = &cl.loop
	return cl
}

// reading reports whether records of the partition may be delivered. g.mu is held.
func (cl *claim) reading() bool { return cl.state.State() == machine.ClaimReading }

// revoked reports whether the partition is being revoked, or the claim has ended. g.mu is held.
func (cl *claim) revoked() bool { return cl.state.State() > machine.ClaimReading }

// alive reports whether offsets of the partition may still be committed. It also checks the member's context, which
// ends before the rebalance listener hears of a loss. g.mu is held.
func (cl *claim) alive() bool { return cl.state.State() != machine.ClaimEnded && !cl.lost() }

// lost reports whether the member has lost the partition without an orderly revocation.
func (cl *claim) lost() bool {
	if cl.ownership.Err() == nil {
		return false
	}
	cause := context.Cause(cl.ownership)
	return !errors.Is(cause, ErrRevoked) && !errors.Is(cause, groupmember.ErrClosed)
}

// done returns the position below which all records are processed. Its offset is -1 if there is nothing to commit. g.mu
// is held.
func (cl *claim) done() position {
	if cl.cell != nil {
		cl.followTopic()
	}
	return cl.tracker.Frontier()
}

// inUse reports whether the application is still processing records of the partition. g.mu is held.
func (cl *claim) inUse() bool { return cl.tracker.Busy() }

// track replaces the claim's tracker. The contexts of the old one's handlers end with cause. g.mu is held.
func (cl *claim) track(t tracker, cause error) {
	cl.tracker.Close(cause)
	cl.tracker = t
	if cl.throttled {
		cl.throttle(false)
	}
}

// freeze makes at the last offset to commit. g.mu is held, and the claim is revoked.
func (cl *claim) freeze(at position, cause error) { cl.track(finalTracker{at, cl.pumped()}, cause) }

// frozen reports whether freeze was called. g.mu is held.
func (cl *claim) frozen() bool {
	_, frozen := cl.tracker.(finalTracker)
	return frozen
}

// pumped reports whether the records have gone through a pump, and not straight to a loop. g.mu is held.
func (cl *claim) pumped() bool {
	if t, frozen := cl.tracker.(finalTracker); frozen {
		return t.pumped
	}
	return cl.tracker != &cl.loop
}

// stop stops fetching the partition and delivering its records. g.mu is held.
func (cl *claim) stop(cause error) {
	cl.beginEnding(cause)
	cl.rememberTopic()
	cl.g.cfg.Driver.Step(machine.Removed{TopicPartition: cl.TopicPartition})
	if cl.pumped() {
		cl.followTopic()
	}
	cl.tracker.Drain()
}

// throttle stops or resumes fetching for the tracker. g.mu is held.
func (cl *claim) throttle(on bool) {
	cl.throttled = on
	cl.syncPause()
}

// syncPause pauses the partition if the application or backpressure requires it, and resumes it otherwise. g.mu is held.
func (cl *claim) syncPause() {
	switch {
	case !cl.reading():
	case cl.paused || cl.throttled:
		cl.g.cfg.Driver.Step(machine.Paused{TopicPartition: cl.TopicPartition})
	default:
		cl.g.cfg.Driver.Step(machine.Resumed{TopicPartition: cl.TopicPartition})
	}
}
