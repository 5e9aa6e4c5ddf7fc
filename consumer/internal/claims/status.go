package claims

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire"
)

// Position returns the processed position of a partition. engaged is false unless Run or Serve reads it.
func (g *Group) Position(tp TopicPartition) (p position, engaged bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if cl := g.claims[tp]; cl != nil && cl.pumped() {
		return cl.done(), true
	}
	return p, false
}

// Ahead returns that for a partition.
func (g *Group) Ahead(tp TopicPartition) Ahead {
	g.mu.Lock()
	defer g.mu.Unlock()
	if cl := g.claims[tp]; cl != nil {
		if t, lists := cl.tracker.(Lister); lists {
			return t.Ahead()
		}
	}
	return Ahead{}
}

// Paused reports whether the application has paused a partition.
func (g *Group) Paused(tp TopicPartition) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	cl := g.claims[tp]
	return cl != nil && cl.paused
}

// Health reports whether the consumer is in its group, and the error that has ended the member or the last Run.
func (g *Group) Health() (joined bool, ended error) {
	m, ended := g.membership.state()
	joined = g.Manual() || (m != nil && ended == nil && m.Generation().ID >= 0)
	if gaveUp := g.readErr.Load(); ended == nil && gaveUp != nil {
		ended = *gaveUp
	}
	return joined, ended
}

// Obstacles returns what keeps this member's partitions from being read or committed.
func (g *Group) Obstacles() (list []progress.Obstacle) {
	g.mu.Lock()
	defer g.mu.Unlock()
	claims := g.sorted()
	noStart := progress.Unready
	if slices.ContainsFunc(claims, (*Claim).reading) {
		noStart = progress.Alarm
	}

	if g.committer.get() == bySender {
		if backlog := g.sender.backlog.Load(); backlog != nil {
			list = append(list, *backlog)
		}
	}
	for _, cl := range claims {
		tp, s := cl.TopicPartition, cl.tracker.Status()
		if cl.Held != nil {
			if o := cl.Held.rejectedObstacle(tp); o.Err != nil {
				list = append(list, o)
			}
		}
		if cl.startErr != nil && cl.starting() {
			o := progress.At(tp, cl.assignedAt, "", fmt.Errorf("%s cannot start: %w", tp, cl.startErr))
			if cl.startReported {
				o.Severity = noStart
			}
			if isStoredError(cl.startErr) {
				o.Severity, o.Cause = progress.Unready, "handler"
			}
			if cl.startErr == errFormerCall {
				o.Cause = "processing"
			}
			list = append(list, o)
		}
		if since, refused := cl.commits().Refusal(); refused != nil && cl.reading() {
			err := fmt.Errorf("%s cannot be committed: %w", tp, refused)
			list = append(list, progress.At(tp, since, "", err))
		}
		if s.Unread && cl.reading() {
			err := fmt.Errorf("%s is not read: its handler of Serve has returned", tp)
			list = append(list, progress.At(tp, time.Time{}, "processing", err).As(progress.Unready))
		}
		if s.HeldBack.Err != nil && cl.alive() {
			list = append(list, s.HeldBack)
		}
		if s.Problem != "" && cl.reading() {
			err := fmt.Errorf("%s %s", tp, s.Problem)
			list = append(list, progress.Problem(progress.Alarm, err))
		}
	}
	return list
}

// Settled reports whether the group holds no further partitions back for this member, as far as it can say so.
func (g *Group) Settled() bool {
	m := g.current()
	if m == nil {
		return true
	}
	final, known := g.settling.settled(m, 0)
	return final || !known
}

// DoneUpTo reports whether this member has processed all its partitions up to their ends. One without partitions first
// waits until the group has settled. *empty remembers since when the member has been stable without partitions.
func (g *Group) DoneUpTo(end func(*fetch.Cell) int64, empty *time.Time) bool {
	g.mu.Lock()
	n := len(g.claims)
	if n > 0 {
		*empty = time.Time{}
	}
	addedAgain := g.standalone != nil && len(g.standalone.next) > 0
	for tp, cl := range g.claims {
		unsettled := !cl.reading() || cl.checksNote()
		if unsettled || (cl.done().Offset < end(cl.Cell) && g.Config.Driver.Halted(tp) == nil && !cl.tracker.Status().Delayed) {
			g.mu.Unlock()
			return false
		}
	}

	outputWaits := g.committer.get() == bySender && g.sender.hurry()
	g.mu.Unlock()

	m := g.current()
	switch {
	case outputWaits: // the last commit has a time limit, which a backlog of output could exceed
		return false
	case n == 0 && g.closing(): // the partitions were given up, not finished
		return false
	case g.standalone != nil:
		return !addedAgain
	case m == nil || m.State() != groupmember.StateStable:
		*empty = time.Time{}
		return false
	case n > 0:
		return true
	}

	// A coordinator resolves a new pattern in the background, and the group looks settled until then.
	final, known := g.settling.settled(m, 0)
	if known && (!final || g.Config.Subscribed.Load().Pattern == nil) {
		return final && g.countClaims() == 0 // partitions may have come since they were counted
	}
	if empty.IsZero() {
		*empty = time.Now()
	}
	return time.Since(*empty) >= g.assignmentWait() && g.countClaims() == 0
}

// assignmentWait returns how long a member waits for partitions if the coordinator cannot say whether more will come.
// A classic group is stable between the two steps of a cooperative rebalance.
func (g *Group) assignmentWait() time.Duration {
	if g.Config.Member.Protocol != "classic" {
		return 7 * time.Second
	}
	return 2 * time.Second
}

// WaitsOnPurpose reports whether the application wants a partition's records to wait. paused is the driver's state.
func (g *Group) WaitsOnPurpose(tp TopicPartition, paused bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	cl := g.claims[tp]
	if cl == nil {
		return paused
	}
	return (paused && cl.paused) || cl.tracker.Status().WaitsOnPurpose
}

// Draining returns the offsets that are done of the partitions whose revocation or start waits for the application.
// They are not fetched.
func (g *Group) Draining() map[TopicPartition]int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	done := map[TopicPartition]int64{}
	for tp, cl := range g.claims {
		s := cl.tracker.Status()
		drains := cl.revoked() && cl.alive() && s.Busy
		awaitsCall := cl.starting() && cl.startErr == errFormerCall
		if (drains && !s.WaitsOnPurpose) || awaitsCall {
			done[tp] = max(cl.done().Offset, 0)
		}
	}
	return done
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

// Describe returns the state of the member, and its claims in order.
func (g *Group) Describe() (groupmember.State, groupmember.Generation, []claimInfo) {
	var list []claimInfo
	g.mu.Lock()
	for _, cl := range g.sorted() {
		done, s := cl.done(), cl.tracker.Status()
		list = append(list, claimInfo{TopicPartition: cl.TopicPartition, State: cl.machine.State().String(),
			Done: done.Offset, Committed: cl.committed(), Waiting: s.Waiting, Paused: cl.paused, Throttled: s.Full,
			InHand: s.InHand})
	}
	g.mu.Unlock()

	var state groupmember.State
	if g.Manual() {
		state = "Unknown"
	} else if m := g.current(); m != nil {
		state = m.State()
	}
	return state, g.generation(), list
}

func (g *Group) countClaims() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.claims)
}

// Assigned returns the partitions of this consumer, sorted. With manual assignment it leaves out those that are being
// removed.
func (g *Group) Assigned() (list []TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, cl := range g.sorted() {
		if g.seekTarget(cl.TopicPartition) != nil {
			list = append(list, cl.TopicPartition)
		}
	}
	return list
}

// topicRead returns the id of the topic that a partition's claim reads. It is zero if that is unknown.
func (g *Group) topicRead(tp TopicPartition) (id wire.UUID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if cl := g.claims[tp]; cl != nil && cl.Cell != nil {
		id = cl.Cell.TopicID()
	}
	return id
}
