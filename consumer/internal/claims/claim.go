package claims

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/ledger"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// Claim is one partition, from its assignment to this member until it is revoked or lost. It carries out the decisions
// of machine.Claim.
type Claim struct {
	TopicPartition
	Group       *Group
	Ownership   context.Context // from the member: ends when the partition is revoked or lost
	Ending      context.Context // ends when the revocation begins
	beginEnding context.CancelCauseFunc
	Lifetime    context.Context // ends, with the cause, when the claim ends or its drain times out
	end         context.CancelCauseFunc
	assignedAt  time.Time
	drainEnds   atomic.Pointer[time.Time] // see DrainDeadline
	note        atomic.Pointer[string]    // see Note

	// The rest is protected by Group.mu. Cell does not change once a tracker is attached.
	Cell            *fetch.Cell      // nil until fetching starts
	topicGeneration *TopicGeneration // never nil
	machine         machine.Claim
	tracker         Tracker     // never nil
	loop            loopTracker // the tracker while no pump runs
	paused          bool        // by the application
	confirmable     bool        // its records are deliveries, which the application may confirm at any time

	// StoredAtStart is the offset that Config.StoredOffset has returned, or zero.
	StoredAtStart int64

	Held      *Held    // set while a sender commits for the claim
	restarted *restart // set if it has replaced a claim of the same ownership

	start         where    // target of a Seek that came before fetching started
	found         position // the group's offset when fetching started
	startErr      error    // error of the last attempt to find the start offset
	startReported bool     // the application has got such an error

	commitState  commits.Partition // see commits
	inherited    *ledger.Filter    // see Inherited
	unordered    bool              // Run or RunBatches has its records
	limit        *position         // set by a Seek during the drain: no commit may pass it
	first        int64             // first offset that was delivered; -1 if none
	deliveredEnd int64             // offset after the last record that may have been delivered, or -1
	overdue      bool              // the drain timed out with records in progress
	missed       bool              // noteMissed has run
}

func newClaim(g *Group, tp TopicPartition, ownership context.Context) *Claim {
	cl := &Claim{TopicPartition: tp, Group: g, Ownership: ownership, first: -1, deliveredEnd: -1}
	cl.assignedAt, cl.commitState = time.Now(), commits.New(g.Config.commitSettings())
	cl.topicGeneration = &TopicGeneration{Claim: cl}
	cl.Lifetime, cl.end = context.WithCancelCause(context.Background())
	cl.Ending, cl.beginEnding = context.WithCancelCause(context.Background())
	cl.loop = loopTracker{cl: cl, committed: -1, txnOffset: nowhere, portionOffset: -1}
	cl.tracker = &cl.loop
	return cl
}

// starting reports whether the start offset is not known yet. g.mu is held.
func (cl *Claim) starting() bool { return cl.machine.State() == machine.ClaimStarting }

// reading reports whether records of the partition may be delivered. g.mu is held.
func (cl *Claim) reading() bool { return cl.machine.State() == machine.ClaimReading }

// revoked reports whether the partition is being revoked, or the claim has ended. g.mu is held.
func (cl *Claim) revoked() bool { return cl.machine.State() > machine.ClaimReading }

// alive reports whether offsets of the partition may still be committed. It also checks the member's context, which
// ends before the rebalance listener hears of a loss. g.mu is held.
func (cl *Claim) alive() bool { return cl.machine.State() != machine.ClaimEnded && !cl.Lost() }

// beforeFinal reports whether the final commit is yet to be chosen. A commit that is queued after that one may find
// the partition given up, and would warn for nothing. g.mu is held.
func (cl *Claim) beforeFinal() bool { return cl.machine.State() < machine.ClaimCommitting }

// Lost reports whether the member has lost the partition without an orderly revocation. It takes no lock.
func (cl *Claim) Lost() bool {
	if cl.Ownership.Err() == nil {
		return false
	}
	cause := context.Cause(cl.Ownership)
	return !errors.Is(cause, groupmember.ErrRevoked) && !errors.Is(cause, groupmember.ErrClosed)
}

// done returns the position below which all records are processed. Its offset is -1 if there is nothing to commit. g.mu
// is held.
func (cl *Claim) done() position {
	if cl.Cell != nil {
		cl.followTopic()
	}
	done := cl.tracker.Frontier()
	if cl.limit != nil && cl.pumped() {
		return *cl.limit // the Seek has made the tracker forget its records
	}
	return cl.limited(done)
}

// inUse reports whether the application is still processing records of the partition. g.mu is held.
func (cl *Claim) inUse() bool { return cl.tracker.Status().Busy }

// forgetRecords resets the tracker, after a seek or when the topic was replaced. g.mu is held.
func (cl *Claim) forgetRecords() {
	cl.tracker.Reset()
	cl.inherited = nil
	if cl.limit == nil { // otherwise the final commit still has to go up to that
		cl.commits().ForgetConfirmed()
		cl.commits().ForgetRequested()
	}
}

// track replaces the claim's tracker. The contexts of the old one's handlers end with cause. g.mu is held.
func (cl *Claim) track(t Tracker, cause error) {
	if _, lists := cl.tracker.(Lister); lists {
		cl.inherit(cl.list(cl.done()))
	}
	cl.closeTracker(cause)
	cl.tracker = t
	t.Pause(cl.paused)
}

// closeTracker ends the tracker. A handler that ignores its context may keep running, and the partition's next claim
// has to wait for it. g.mu is held.
func (cl *Claim) closeTracker(cause error) {
	cl.tracker.Close(cause)
	if cl.tracker.Status().Calling {
		cl.Group.starter.former[cl.TopicPartition] = cl.tracker
	}
}

// freeze makes at the last offset to commit. g.mu is held, and the claim is revoked.
func (cl *Claim) freeze(at position, cause error) { cl.track(finalTracker{at, cl.pumped()}, cause) }

// frozen reports whether freeze was called. g.mu is held.
func (cl *Claim) frozen() bool {
	_, frozen := cl.tracker.(finalTracker)
	return frozen
}

// pumped reports whether the records have gone through a pump, and not straight to a loop. g.mu is held.
func (cl *Claim) pumped() bool {
	if t, frozen := cl.tracker.(finalTracker); frozen {
		return t.pumped
	}
	return cl.tracker != &cl.loop
}

// stop stops fetching the partition and delivering its records. g.mu is held.
func (cl *Claim) stop(cause error) {
	cl.beginEnding(cause)
	cl.drainEnds.Store(new(time.Now().Add(cl.Group.Config.DrainTimeout)))
	cl.rememberTopic()
	cl.Group.Config.Driver.Step(machine.Removed{TopicPartition: cl.TopicPartition})
	if cl.pumped() {
		cl.followTopic()
	}
	cl.tracker.Drain()
}

// DrainDeadline returns when the drain of the claim gives up its records in progress, or zero before the drain. Close
// can move that forward. It takes no lock.
func (cl *Claim) DrainDeadline() time.Time {
	own, ofClose := cl.drainEnds.Load(), cl.Group.drainsEnd.Load()
	switch {
	case own == nil:
		return time.Time{}
	case ofClose != nil && ofClose.Before(*own):
		return *ofClose
	}
	return *own
}

// PauseFetching pauses or resumes the partition, for its tracker. It takes no lock of the group.
func (cl *Claim) PauseFetching(paused bool) {
	var ev machine.Event = machine.Resumed{TopicPartition: cl.TopicPartition}
	if paused {
		ev = machine.Paused{TopicPartition: cl.TopicPartition}
	}
	cl.Group.Config.Driver.Step(ev)
}

// step passes an event to the claim's state machine, and applies the effects that concern only this claim. The caller
// applies the others, in the order of machine.ClaimEffects. g.mu is held.
func (cl *Claim) step(ev machine.ClaimEvent, cause error) machine.ClaimEffects {
	eff := cl.machine.Step(ev)
	if eff.Stop {
		cl.stop(cause)
	}

	if eff.Abandon {
		cl.beginEnding(cause)
		cl.end(cause)
	}
	if cl.machine.State() == machine.ClaimEnded && cl.Group.claims[cl.TopicPartition] == cl {
		if ev == machine.ClaimLost || cl.overdue || cause == fetch.ErrClosed {
			cl.noteMissed(cause)
		}
		delete(cl.Group.claims, cl.TopicPartition)
		if cl.Group.committer.get() == byTransactions && cl.Cell != nil && cl.Cell.InProgress() {
			cl.Group.txn.lose(cl)
		}
		cl.closeTracker(cause)
		cl.releaseHeld()
	}
	return eff
}
