package consumer

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// position returns the processed position of a partition. engaged is false unless Run or Serve reads it.
func (g *group) position(tp TopicPartition) (p position, engaged bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if cl := g.claims[tp]; cl != nil && cl.pumped() {
		return cl.done(), true
	}
	return p, false
}

// paused reports whether the application has paused a partition.
func (g *group) paused(tp TopicPartition) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	cl := g.claims[tp]
	return cl != nil && cl.paused
}

// health reports whether the consumer is in its group, and the error that has ended the member or the last Run.
func (g *group) health() (joined bool, ended error) {
	g.mu.Lock()
	m := g.member
	refusal := g.memberErr
	gaveUp := g.runErr
	g.mu.Unlock()
	return g.standalone != nil || (m != nil && refusal == nil && m.Generation().ID >= 0), cmp.Or(refusal, gaveUp)
}

// problems describes the partitions that this member has and does not read.
func (g *group) problems() (problems []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for tp, cl := range g.claims {
		if cl.startErr != nil && cl.state.State() == machine.ClaimStarting {
			problems = append(problems, fmt.Sprintf("%s cannot start: %v", tp, cl.startErr))
		}
		if cl.tracker.Status().Unread && cl.reading() {
			problems = append(problems, fmt.Sprintf("%s is not read: its handler of Serve has returned", tp))
		}
	}
	slices.Sort(problems)
	return problems
}

// doneUpTo reports whether this member has processed all its partitions up to their ends. It uses *empty to remember
// since when the member has been stable without partitions.
func (g *group) doneUpTo(end func(*fetch.Cell) int64, empty *time.Time) bool {
	g.mu.Lock()
	m, n := g.member, len(g.claims)
	for tp, cl := range g.claims {
		if !cl.reading() || (cl.done().Offset < end(cl.cell) && g.cfg.Driver.Halted(tp) == nil && !cl.tracker.Status().Asleep) {
			g.mu.Unlock()
			return false
		}
	}
	g.mu.Unlock()
	switch {
	case g.standalone != nil:
		return true
	case m == nil || m.State() != groupmember.StateStable || n > 0:
		*empty = time.Time{}
		return n > 0 && m.State() == groupmember.StateStable
	case empty.IsZero():
		*empty = time.Now()
	}
	return time.Since(*empty) >= g.assignmentWait()
}

// assignmentWait returns how long a member waits for partitions before it assumes that others have them all. With KIP-848,
// a new member may get its partitions only with its next heartbeat, by default after 5 s.
func (g *group) assignmentWait() time.Duration {
	if g.cfg.Member.Protocol != "classic" {
		return 7 * time.Second
	}
	return 2 * time.Second
}

// waitsOnPurpose reports whether the application wants a partition's records to wait. paused is the driver's state.
func (g *group) waitsOnPurpose(tp TopicPartition, paused bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	cl := g.claims[tp]
	if cl == nil {
		return paused
	}
	return (paused && cl.paused) || cl.tracker.Status().Resting
}

// claimInfo is the consumer's ClaimInfo, which documents it.
type claimInfo struct {
	TopicPartition
	State           string
	Done, Committed int64
	Waiting         int
	Paused          bool
	Throttled       bool
	InHand          time.Time
}

// describe returns the state of the member, and its claims in order.
func (g *group) describe() (groupmember.State, groupmember.Generation, []claimInfo) {
	var list []claimInfo
	g.mu.Lock()
	m := g.member
	for _, cl := range g.sorted() {
		done, s := cl.done(), cl.tracker.Status()
		list = append(list, claimInfo{TopicPartition: cl.TopicPartition, State: cl.state.State().String(),
			Done: done.Offset, Committed: cl.committed.Offset, Waiting: s.Waiting, Paused: cl.paused, Throttled: s.Full,
			InHand: s.InHand})
	}
	g.mu.Unlock()
	if m == nil {
		return "", groupmember.Generation{ID: -1}, list
	}
	return m.State(), m.Generation(), list
}
