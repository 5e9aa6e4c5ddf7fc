package claims

import (
	"context"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
)

// listener is the consumer's rebalance listener. The member calls one method at a time.
type listener struct{ g *Group }

// Assigned creates claims for new partitions. It calls OnAssigned first, so that a Seek there decides where they start.
func (l listener) Assigned(a groupmember.Assignment) {
	g, m := l.g, l.g.current()
	g.forgetUncommitted()
	g.keeper.noteMemberID(a.Generation.MemberID)
	g.eager.Store(a.Generation.Protocol == groupmember.ProtocolClassic && slices.ContainsFunc(g.Config.Member.Assignors, isEager))
	returns := a.Generation.InstanceID != "" && a.Generation.Protocol == groupmember.ProtocolClassic
	if returns && !g.hadAssignment.Swap(true) {
		g.work.Go(func() { g.checkSubscription(m, a.All) }) // ends with one response, or with g.ctx
	}

	switch {
	case len(a.Added) > 0:
		g.log().Info("kafka consumer: got partitions", "partitions", topics.Format(a.Added), "all", len(a.All))
	case len(a.All) == 0:
		g.log().Info("kafka consumer: in the group, without partitions for now")
		g.settling.settled(m, emptyFor)
		return
	default:
		return
	}

	ownership := map[TopicPartition]context.Context{}
	for _, tp := range a.Added {
		ownership[tp] = m.Claim(tp)
	}

	claims := g.assign(a.Added, ownership)
	for _, tp := range a.Added {
		g.Config.Driver.Note(machine.NoticeAssigned, tp, fmt.Sprintf("generation %d", a.Generation.ID), nil)
	}
	if f := g.Config.OnAssigned; f != nil {
		callBack(&g.Config, "OnAssigned", func() { f(g.ctx, a.Added) })
	}
	g.starter.inBackground(claims)
}

func isEager(a groupmember.Assignor) bool { return !a.Cooperative() }

// callBack calls a function of the application that partitions wait for. The table of waits has it if it takes long.
func callBack(cfg *Config, name string, f func()) {
	work := seam.Track(cfg.Client, client.Wait{Role: "consumer", Group: cfg.ID, Partition: -1, Cause: "processing"})
	work.Waiting(fmt.Errorf("%s has not returned", name))
	defer work.Moved()
	goroutine.Isolate(f)
}

// Revoked starts the revocation of partitions, and calls done when they are released.
func (l listener) Revoked(parts []TopicPartition, done func()) {
	cause := error(groupmember.ErrRevoked)
	if l.g.closing() {
		cause = fetch.ErrClosed
	} else {
		l.g.Config.Client.RefreshMetadata() // the topic may have been deleted, and no fetch will report that now
	}
	l.g.revoke(parts, cause, done)
}

// SendingOffsets implements groupmember/seam.SendingOffsets for a member.
func (l listener) SendingOffsets(group string, offsets map[TopicPartition]Offset) (committed func()) {
	return l.g.sendingOffsets(group, offsets)
}

// Lost ends claims whose partitions others may own already.
func (l listener) Lost(parts []TopicPartition, cause error) {
	g := l.g
	lost := g.endLost(parts, cause)
	for _, tp := range lost {
		g.Config.Driver.Note(machine.NoticeLost, tp, "records in progress are not committed", cause)
	}
	if len(lost) > 0 {
		seam.Warn(g.Config.Client, 0, "kafka consumer: partitions are lost; records in progress will be processed again",
			"group", g.Config.ID, "partitions", topics.Format(lost), "cause", cause)
	}
	if f := g.Config.OnLost; f != nil && len(lost) > 0 {
		g.givingUp.Add(1)
		defer g.givingUp.Add(-1)
		callBack(&g.Config, "OnLost", func() { f(g.ctx, lost, cause) })
	}
}
