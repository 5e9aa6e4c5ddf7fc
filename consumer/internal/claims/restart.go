package claims

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
)

// When a Transform ends with uncommitted output, the position of its claim is past records that have had no effect, and
// the last transaction may yet commit. So the claim ends, and a new one takes its place under the same ownership. Like any
// new claim, that one delivers and commits nothing until it has the stable committed offset.

// restart is what a claim knows of the one that it has replaced.
type restart struct {
	commits.Restart
	undecided func() bool // see Transactor

	listRefusedFor *sender // the one whose broker has refused the committed list, or nil; see output.Start
}

var (
	errRestarted = errors.New("the partition has gone back to its committed offset, because a Transform has begun or ended, " +
		"or its list is too large")
	errUndecided = errors.New("the last transaction of Transform has no known outcome yet")
)

// restartAssigned makes manually assigned partitions look up their offsets again, unless the application has moved
// them. Only the transactional id fences their former owner, and the session may be younger than the last lookup.
// g.mu is held.
func (s *sender) restartAssigned() {
	var successors []*Claim
	for _, cl := range s.g.sorted() {
		if !cl.start.IsZero() || cl.revoked() || cl.outdated() {
			continue
		}
		// An earlier loop may have finished records without a commit.
		r := commits.Restart{From: cl.done(), Sent: -1, Chosen: cl.wasMoved() || cl.deliveredEnd >= 0}
		next := &restart{Restart: r, undecided: s.Session.Undecided}
		if cl.starting() && cl.restarted != nil {
			next = cl.restarted
		}
		successors = append(successors, cl.replace(next))
	}
	s.g.starter.inBackground(successors)
}

// dropOutput ends the part of the claims in a Transform, whose sender has stopped. g.mu is held, and the pump is removed.
func (s *sender) dropOutput() {
	g := s.g
	var successors []*Claim
	for _, cl := range g.sorted() {
		if cl.Held == nil {
			continue
		}
		r := cl.restartForOutput()
		uncommitted := cl.Held.awaitsCommit() || cl.Held.Refused() || cl.owesTransaction()
		uncertain := uncommitted || s.Failed.Err() != nil // after a fence, another owner may have committed since
		cl.releaseHeld()

		switch {
		case !cl.reading():
			cl.limit = nil
			cl.freeze(nowhere, context.Canceled) // its final commit would be a plain one
		case uncertain && cl.owned(): // no plain commit succeeds for a lost partition or a replaced topic
			next := cl.replace(r)
			next.commits().Queued() // no plain Repeat: without a membership, another owner may be committing by now
			successors = append(successors, next)
		}
	}
	g.starter.inBackground(successors)
	g.sender = nil
	g.committer.set(betweenTransactions)
}

// restartForOutput returns the restart that follows if the claim's output is dropped. g.mu is held.
func (cl *Claim) restartForOutput() *restart {
	done := cl.done()
	r := &restart{undecided: cl.Held.sender.Session.Undecided}
	r.Sent, r.Chosen = cl.Held.sent, cl.wasMoved()
	cl.Held.update(func(p *output.Partition) { r.From = p.Uncommitted(done) })
	return r
}

// goBack drops the claim's output, and lets the Transform read its input again. If the partition is being revoked, that is
// left to the next owner. g.mu is held, and no transaction is open.
func (cl *Claim) goBack(listRefused bool) {
	g := cl.Group
	if !cl.owned() { // no transaction takes its output, which is dropped soon
		return
	}
	defer g.changed.Notify()
	if !cl.reading() {
		cl.limit = nil
		cl.freeze(nowhere, errRestarted) // its final commit would be a plain one
		cl.releaseHeld()
		return
	}

	r := cl.restartForOutput()
	if listRefused {
		r.listRefusedFor = cl.Held.sender
	}
	next := cl.replace(r)
	g.starter.inBackground([]*Claim{next})
}

// wasMoved reports whether the application has set the position of the claim, or of one that it has replaced. g.mu is held.
func (cl *Claim) wasMoved() bool {
	return !cl.start.IsZero() || (cl.restarted != nil && cl.restarted.Chosen)
}

// releaseHeld drops the claim's output, if it has any. g.mu is held, and the tracker is closed.
func (cl *Claim) releaseHeld() {
	if cl.Held != nil {
		cl.Held.dropAll()
		cl.Held.sender.partitions.Add(-1)
		signal(cl.Held.sender.wake) // other partitions may have waited for its room
		cl.Held = nil
	}
}

// replace ends the claim, and returns its successor, which has yet to be started. g.mu is held.
func (cl *Claim) replace(r *restart) *Claim {
	g := cl.Group
	next := newClaim(g, cl.TopicPartition, cl.Ownership)
	next.paused = cl.paused
	next.restarted = r
	next.commitState = cl.commits().Successor()

	cl.missed = true // no call of Commit is to report it
	cl.step(machine.ClaimLost, errRestarted)
	g.claims[cl.TopicPartition] = next
	return next
}

// unreadSinceRestart reports whether the position only stems from a restart. A commit of it could undo those of an
// owner that has fenced this one. g.mu is held.
func (cl *Claim) unreadSinceRestart() bool {
	moved := cl.deliveredEnd >= 0 || !cl.start.IsZero()
	return cl.restarted != nil && !moved && !cl.pumped()
}

// restartAt returns the start of a successor, if that is not what the lookup has found. g.mu is held.
func (cl *Claim) restartAt(found Offset) (at start, differs bool) {
	if cl.restarted == nil {
		return at, false
	}
	now := time.Now()
	from, list := cl.commits().RestartAt(now, cl.restarted.Restart, found)
	at = start{from: machine.AtPosition(from), committed: commits.PositionOf(found), list: list}
	undone := cl.commits().UndoneBy(now, found) != nil // perhaps only in its list
	return at, from.Offset >= 0 && (from.Offset != found.At || undone)
}
