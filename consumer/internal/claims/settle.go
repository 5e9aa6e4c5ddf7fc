package claims

import (
	"cmp"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/groups"
	"github.com/ottla-kafka/ottla/groupmember"
)

// A member cannot see from its own assignment whether more partitions will follow. UntilEnd and Health need to know, so
// this file describes the group at the coordinator.

// assignment is what a member has in one generation.
type assignment struct {
	generation groupmember.Generation
	partitions int
}

// settling says whether a group of KIP-848 has given this member all that it is to get. A member is stable as soon as
// it has the partitions that are free, while the coordinator holds back those of a slow or dead member.
type settling struct {
	g *Group

	// Group.mu protects these.
	final      assignment // the last one that was seen to be complete
	describing bool       // awaitSettled runs
	refused    bool       // the coordinator does not describe the group
}

// emptyFor is how long a member is without partitions before it checks why. They usually come with the next heartbeat.
const emptyFor = 7 * time.Second

var errHeldBack = errors.New("the member waits for its group to rebalance; another member may be slow or dead")

// settled reports whether the member's partitions are final. known is false if the coordinator cannot say so. It does
// not block, and begins to describe the group after the given time.
func (s *settling) settled(m *groupmember.Member, after time.Duration) (final, known bool) {
	g := s.g
	generation := m.Generation()
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case generation.Protocol != groupmember.ProtocolConsumer || s.refused:
		return false, false
	case s.final == assignment{generation, len(g.claims)}:
		return true, true
	case !s.describing:
		s.describing = g.work.Go(func() { s.awaitSettled(after) }) // ends with g.ctx
	}
	return false, true
}

// awaitSettled describes the group until it has settled. Meanwhile that is a wait of the member. After a delay, it
// continues only while the member has no partitions.
func (s *settling) awaitSettled(after time.Duration) {
	g := s.g
	work := seam.Track(g.Config.Client, client.Wait{Role: "member", Group: g.Config.ID, Partition: -1, Cause: "rebalance"})
	defer work.Moved()
	var final assignment
	refused := false
	defer func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		s.final, s.refused = final, refused
		s.describing = false
		g.Config.Driver.WakeReader()
	}()

	wanted := func() bool { return after == 0 || g.countClaims() == 0 }
	for began := time.Now(); time.Since(began) < after && wanted() && wait.Sleep(g.ctx, after/20) == nil; {
	}
	pauses := backoff.Exponential{First: 250 * time.Millisecond, Most: 2 * time.Second}
	var first int32 // the epoch that the others have to reach; members that come and go must not put the end off
	for round := 1; wanted() && g.current().Generation().ID >= 0; round++ {
		now := assignment{g.current().Generation(), g.countClaims()}
		d, err := groups.Describe(g.ctx, g.Config.Client, g.Config.ID)
		first = cmp.Or(first, d.Epoch)
		switch {
		case groups.Refused(err):
			refused = true
			return
		case d.Settled(now.generation.MemberID, now.partitions, first):
			final = now
			return
		case err == nil:
			work.Waiting(errHeldBack)
		}
		if wait.Sleep(g.ctx, pauses.Exact(round)) != nil {
			return
		}
	}
}
