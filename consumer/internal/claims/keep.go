package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/groups"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// This file has the commit of KeepOffsets: the offsets that the broker holds, with a retention of their own. Only versions
// 2 to 4 of OffsetCommit have that field. A member of KIP-848 may not use them, so it commits as no member, after it has left.

const (
	// keepTimeout limits that commit with its lookups, so that an outage delays a rebalance or Close by no more.
	keepTimeout = 5 * time.Second
	// othersLeaveWithin is how long a member of KIP-848 waits for an empty group. A member that stays longer gets the
	// partitions, and keeps their offsets itself.
	othersLeaveWithin = 5 * time.Second
)

var (
	errStaticStays = errors.New("with the consumer protocol, a member with an InstanceID must leave its group first: " +
		`call Leave in place of Close, or set GroupProtocol("classic")`)
	errUnfenced = errors.New("transactions have committed the offsets, and a delayed commit could undo them: " +
		`use Topics and GroupProtocol("classic")`)
)

// keepReleased follows the final commit of claims. A member of the classic protocol keeps their offsets in each revocation,
// because Close may come in the middle of a rebalance, when it has no partitions. Others leave that to keepAfterLeaving.
func (g *Group) keepReleased(claims []*Claim, cause error) {
	if g.Config.KeepOffsets == 0 {
		return
	}
	classic := g.generation().Protocol == groupmember.ProtocolClassic

	var parts []TopicPartition
	g.mu.Lock()
	for _, cl := range claims {
		if cl.transactionErr() == nil { // the partition is not lost, and its topic still exists
			parts = append(parts, cl.TopicPartition)
		}
	}
	if !classic && cause == fetch.ErrClosed {
		g.toKeep = append(g.toKeep, parts...)
	}
	g.mu.Unlock()

	if classic && len(parts) > 0 {
		g.warnIfNotKept(parts, g.keepAsMember(parts))
	}
}

// keepAsMember ends in time for Close to leave the group.
func (g *Group) keepAsMember(parts []TopicPartition) error {
	ctx, cancel := context.WithTimeout(g.flushCtx, keepTimeout)
	defer cancel()
	if err := g.commit(ctx, nil); err != nil { // a queued commit would end the retention
		return err
	}

	for {
		generation := g.generation()
		if generation.ID < 0 {
			return groupmember.ErrLost
		}
		err := g.keep(ctx, parts, offsets.Member{ID: generation.MemberID, Generation: generation.ID})
		if !offsets.Again(err) || wait.Sleep(ctx, g.Config.Client.Config().RetryBackoff) != nil {
			return err
		}
	}
}

// keepAfterLeaving keeps the offsets of the partitions that Close has released, if no generation could fence that.
func (g *Group) keepAfterLeaving(ctx context.Context, leave bool) {
	g.mu.Lock()
	parts := g.toKeep
	g.toKeep = nil
	g.mu.Unlock()

	switch {
	case len(parts) == 0:
	case g.sentOffsets.Load():
		g.warnIfNotKept(parts, errUnfenced)
	case !g.Manual() && g.Config.Member.InstanceID != "" && !leave:
		g.warnIfNotKept(parts, errStaticStays)
	default:
		g.warnIfNotKept(parts, g.keepAsNobody(ctx, parts))
	}
}

// keepAsNobody succeeds if the group has members, whose offsets do not expire.
func (g *Group) keepAsNobody(ctx context.Context, parts []TopicPartition) error {
	ctx, cancel := withShareOf(ctx, othersLeaveWithin+keepTimeout)
	defer cancel()
	if !g.Manual() {
		// The offsets are fetched only then, because another member may commit these partitions until it leaves.
		if empty, err := g.awaitEmpty(ctx); !empty {
			return err
		}
	}

	for {
		err := g.keep(ctx, parts, offsets.Nobody)
		if errors.Is(err, errcode.UnknownMemberId) {
			return nil
		}
		if !offsets.Again(err) || wait.Sleep(ctx, g.Config.Client.Config().RetryBackoff) != nil {
			return err
		}
	}
}

// awaitEmpty reports whether the other members have left soon.
func (g *Group) awaitEmpty(ctx context.Context) (bool, error) {
	const askEvery = 250 * time.Millisecond
	waiting, cancel := withShareOf(ctx, othersLeaveWithin)
	defer cancel()
	for {
		d, err := groups.Describe(ctx, g.Config.Client, g.Config.ID)
		if err == nil && len(d.Members) == 0 {
			return true, nil
		}
		if groups.Refused(err) || wait.Sleep(waiting, askEvery) != nil {
			return false, err
		}
	}
}

// withShareOf returns a context for optional work. It ends after limit, or after half of the time that ctx has left.
func withShareOf(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if end, limited := ctx.Deadline(); limited {
		limit = min(limit, time.Until(end)/2)
	}
	return context.WithTimeout(ctx, limit)
}

// keep makes one attempt to commit the stable offsets of partitions again, with the retention.
func (g *Group) keep(ctx context.Context, parts []TopicPartition, by offsets.Member) error {
	found, err := g.Committed(ctx, parts)
	if err != nil || len(found) == 0 {
		return err
	}

	req := message.NewOffsetCommitRequest()
	req.GroupId = g.Config.ID
	req.MemberId = by.ID
	req.GenerationIdOrMemberEpoch = by.Generation
	req.RetentionTimeMs = g.Config.KeepOffsets.Milliseconds()
	for _, tp := range slices.SortedFunc(maps.Keys(found), TopicPartition.Compare) {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Name != tp.Topic {
			req.Topics = append(req.Topics, message.OffsetCommitRequestTopic{Name: tp.Topic})
		}
		t, o := &req.Topics[len(req.Topics)-1], found[tp]
		t.Partitions = append(t.Partitions, message.OffsetCommitRequestPartition{PartitionIndex: tp.Partition,
			CommittedOffset: o.At, CommittedLeaderEpoch: -1, CommittedMetadata: &o.Metadata})
	}

	resp, err := g.Config.Client.Request(ctx, client.Coordinator(client.GroupCoordinator, g.Config.ID).Versions(2, 4), req)
	if errors.Is(err, client.ErrUnsupportedVersion) {
		return fmt.Errorf("only versions 2 to 4 of OffsetCommit have a retention, so raise offsets.retention.minutes: %w", err)
	}
	if err != nil {
		return err
	}
	for _, t := range resp.(*message.OffsetCommitResponse).Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, errcode.Code(p.ErrorCode).Err())
		}
	}
	return err
}

func (g *Group) warnIfNotKept(parts []TopicPartition, err error) {
	if err != nil {
		slices.SortFunc(parts, TopicPartition.Compare)
		seam.Warn(g.Config.Client, 0, "kafka consumer: the offsets are kept only for the brokers' offsets.retention.minutes",
			"group", g.Config.ID, "partitions", topics.Format(parts), "wanted", g.Config.KeepOffsets, "error", err)
	}
}
