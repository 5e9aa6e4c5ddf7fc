package claims

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// Claim is one partition, from its assignment to this member until it is revoked or lost. It carries out the decisions
// of machine.Claim. The fields from Machine on are protected by Group.Mu.
type Claim struct {
	TopicPartition
	Group    *Group
	Lifetime context.Context // ends, with the cause, when the claim ends or its drain times out
	end      context.CancelCauseFunc

	Ownership     context.Context // from the member: ends when the partition is revoked or lost
	Machine       machine.Claim
	Cell          *fetch.Cell // nil until fetching starts
	start         where       // target of a Seek that came before fetching started
	limit         *position   // set by a Seek during the drain: no commit may pass it
	startErr      error       // error of the last attempt to find the start offset
	startReported bool        // the application has got such an error
	assignedAt    time.Time
	committed     position // the group's offset, as far as known; Offset is -1 if none
	stored        groupOffset
	first         int64 // first offset that was delivered; -1 if none
	deliveredEnd  int64 // offset after the last record that may have been delivered, or -1
	overdue       bool  // the drain timed out with records in progress
	missed        bool  // noteMissed has run

	Paused      bool         // by the application
	Confirmable bool         // its records are deliveries, which Confirm may ask about at any time
	Incarnation *Incarnation // never nil
	Ending      context.Context
	beginEnding context.CancelCauseFunc // cancels ending when the revocation begins

	Tracker   Tracker     // never nil
	loop      loopTracker // the tracker while no pump runs
	throttled bool        // the tracker wants no more records for now
}

func newClaim(g *Group, tp TopicPartition, ownership context.Context) *Claim {
	cl := &Claim{TopicPartition: tp, Group: g, Ownership: ownership, committed: nowhere, first: -1, deliveredEnd: -1}
	cl.assignedAt = time.Now()
	cl.Incarnation = &Incarnation{Claim: cl}
	cl.Lifetime, cl.end = context.WithCancelCause(context.Background())
	cl.Ending, cl.beginEnding = context.WithCancelCause(context.Background())
	cl.loop = loopTracker{cl: cl, committed: -1, txnOffset: nowhere, portionOffset: -1}
	cl.Tracker = &cl.loop
	return cl
}

// starting reports whether the start offset is not known yet. g.Mu is held.
func (cl *Claim) starting() bool { return cl.Machine.State() == machine.ClaimStarting }

// Reading reports whether records of the partition may be delivered. g.Mu is held.
func (cl *Claim) Reading() bool { return cl.Machine.State() == machine.ClaimReading }

// revoked reports whether the partition is being revoked, or the claim has ended. g.Mu is held.
func (cl *Claim) revoked() bool { return cl.Machine.State() > machine.ClaimReading }

// Alive reports whether offsets of the partition may still be committed. It also checks the member's context, which
// ends before the rebalance listener hears of a loss. g.Mu is held.
func (cl *Claim) Alive() bool { return cl.Machine.State() != machine.ClaimEnded && !cl.lost() }

// lost reports whether the member has lost the partition without an orderly revocation.
func (cl *Claim) lost() bool {
	if cl.Ownership.Err() == nil {
		return false
	}
	cause := context.Cause(cl.Ownership)
	return !errors.Is(cause, groupmember.ErrRevoked) && !errors.Is(cause, groupmember.ErrClosed)
}

// Done returns the position below which all records are processed. Its offset is -1 if there is nothing to commit. g.Mu
// is held.
func (cl *Claim) Done() position {
	if cl.Cell != nil {
		cl.followTopic()
	}
	done := cl.Tracker.Frontier()
	if cl.limit != nil && cl.pumped() {
		return *cl.limit // the Seek has made the tracker forget its records
	}
	return cl.limited(done)
}

// inUse reports whether the application is still processing records of the partition. g.Mu is held.
func (cl *Claim) inUse() bool { return cl.Tracker.Busy() }

// Track replaces the claim's tracker. The contexts of the old one's handlers end with cause. g.Mu is held.
func (cl *Claim) Track(t Tracker, cause error) {
	cl.Tracker.Close(cause)
	cl.Tracker = t
	if cl.throttled {
		cl.Throttle(false)
	}
}

// freeze makes at the last offset to commit. g.Mu is held, and the claim is revoked.
func (cl *Claim) freeze(at position, cause error) { cl.Track(finalTracker{at, cl.pumped()}, cause) }

// frozen reports whether freeze was called. g.Mu is held.
func (cl *Claim) frozen() bool {
	_, frozen := cl.Tracker.(finalTracker)
	return frozen
}

// pumped reports whether the records have gone through a pump, and not straight to a loop. g.Mu is held.
func (cl *Claim) pumped() bool {
	if t, frozen := cl.Tracker.(finalTracker); frozen {
		return t.pumped
	}
	return cl.Tracker != &cl.loop
}

// stop stops fetching the partition and delivering its records. g.Mu is held.
func (cl *Claim) stop(cause error) {
	cl.beginEnding(cause)
	cl.rememberTopic()
	cl.Group.Config.Driver.Step(machine.Removed{TopicPartition: cl.TopicPartition})
	if cl.pumped() {
		cl.followTopic()
	}
	cl.Tracker.Drain()
}

// Throttle stops or resumes fetching for the tracker. g.Mu is held.
func (cl *Claim) Throttle(on bool) {
	cl.throttled = on
	cl.syncPause()
}

// syncPause pauses the partition if the application or backpressure requires it, and resumes it otherwise. g.Mu is held.
func (cl *Claim) syncPause() {
	switch {
	case !cl.Reading():
	case cl.Paused || cl.throttled:
		cl.Group.Config.Driver.Step(machine.Paused{TopicPartition: cl.TopicPartition})
	default:
		cl.Group.Config.Driver.Step(machine.Resumed{TopicPartition: cl.TopicPartition})
	}
}

// step passes an event to the claim's state machine, and applies the effects that concern only this claim. The caller
// applies the others, in the order of machine.ClaimEffects. g.Mu is held.
func (cl *Claim) step(ev machine.ClaimEvent, cause error) machine.ClaimEffects {
	eff := cl.Machine.Step(ev)
	if eff.Stop {
		cl.stop(cause)
	}
	if eff.Abandon {
		cl.beginEnding(cause)
		cl.end(cause)
	}
	if cl.Machine.State() == machine.ClaimEnded && cl.Group.Claims[cl.TopicPartition] == cl {
		if ev == machine.ClaimLost || cl.overdue || cause == fetch.ErrClosed {
			cl.noteMissed(cause)
		}
		delete(cl.Group.Claims, cl.TopicPartition)
		if x := cl.Group.txn; x != nil && cl.Cell != nil && cl.Cell.Held() {
			x.lose(cl)
		}
		cl.Tracker.Close(cause)
	}
	return eff
}
