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
	"github.com/ottla-kafka/ottla/consumer/internal/groups"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// This file has the commit of KeepOffsets: the offsets that the broker holds, with a retention of their own. Only versions
// 2 to 4 of OffsetCommit have that field. A member of KIP-848 may not use them, so it commits as no member, after it has left.
// So does any member for the partitions that it has lost.

const (
	// keepTimeout limits that commit with its lookups, so that an outage delays a rebalance or Close by no more.
	keepTimeout = 5 * time.Second
	// othersLeaveWithin is how long a consumer that has left waits for an empty group. A member that stays longer gets the
	// partitions, and keeps their offsets itself.
	othersLeaveWithin = 5 * time.Second
)

var (
	errStaticStays = errors.New("a member with an InstanceID that has no generation must leave its group first: " +
		`call Leave in place of Close, or in place of the consumer protocol set GroupProtocol("classic")`)
	errStillListed = errors.New("the group has no active member, but still lists one until its session expires: run the job again")
	errUnfenced    = errors.New("no generation fences the commit, and a delayed one could undo transactions: " +
		`use Topics and GroupProtocol("classic"), and call Close before the consumer loses its partitions`)
)

// keeper makes the commits of KeepOffsets. Group.mu protects its fields.
type keeper struct {
	g *Group
	// owed has a partition from its assignment until an attempt to keep its offset begins. Each attempt succeeds or warns,
	// and Close makes one for the rest. So it does not matter how a claim ends.
	owed map[TopicPartition]bool
	// memberIDs are the last ones of this consumer. After an outage, the group may still list them.
	memberIDs []string
}

// owe notes that the consumer has got a partition. g.mu is held.
func (k *keeper) owe(tp TopicPartition) {
	if k.g.Config.KeepOffsets != 0 {
		k.owed[tp] = true
	}
}

// noteMemberID lets Close distinguish this consumer from the other members.
func (k *keeper) noteMemberID(id string) {
	const remembered = 16
	k.g.mu.Lock()
	defer k.g.mu.Unlock()
	if ids := k.memberIDs; id != "" && !slices.Contains(ids, id) {
		k.memberIDs = append(ids[max(len(ids)-remembered+1, 0):], id)
	}
}

// keepReleased follows the final commit of claims. A member of the classic protocol keeps their offsets in each revocation,
// while its generation fences that. Remove keeps them at once, because another consumer may read on without joining the
// group. All else is left to keepAfterLeaving.
func (k *keeper) keepReleased(claims []*Claim, cause error) {
	g := k.g
	classic := g.generation().Protocol == groupmember.ProtocolClassic
	if g.Config.KeepOffsets == 0 || (!classic && cause != errRemoved) {
		return
	}

	var parts []TopicPartition
	g.mu.Lock()
	for _, cl := range claims {
		if cl.alive() {
			delete(k.owed, cl.TopicPartition)
		}
		if cl.transactionErr() == nil { // the partition is not lost, and its topic still exists
			parts = append(parts, cl.TopicPartition)
		}
	}
	g.mu.Unlock()

	if len(parts) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(g.flushCtx, keepTimeout) // flushCtx ends in time for Close to leave the group
	defer cancel()
	err := g.commit(ctx, nil) // a queued commit would end the retention
	switch {
	case err != nil:
	case classic:
		err = k.keepAsMember(ctx, parts)
	default:
		err = k.keepAsNobody(ctx, parts)
	}
	k.warnIfNotKept(parts, err)
}

// keepAsMember takes the generation anew for each attempt, because a rebalance may be under way.
func (k *keeper) keepAsMember(ctx context.Context, parts []TopicPartition) error {
	g := k.g
	for {
		generation := g.generation()
		if generation.ID < 0 {
			return groupmember.ErrLost
		}
		err := k.keep(ctx, parts, offsets.Member{ID: generation.MemberID, Generation: generation.ID})
		if !offsets.Again(err) || wait.Sleep(ctx, g.Config.Client.Config().RetryBackoff) != nil {
			return err
		}
	}
}

// keepAfterLeaving keeps the offsets that no generation could fence: those of Assign and KIP-848, and those of lost
// partitions. It leaves them to the other members, if some stay.
func (k *keeper) keepAfterLeaving(ctx context.Context, leave bool) {
	parts := k.takeOwed()
	if len(parts) == 0 {
		return
	}
	if ctx.Err() != nil { // the claims may not have ended
		k.warnIfNotKept(parts, context.Cause(ctx))
		return
	}

	ctx, cancel := withShareOf(ctx, othersLeaveWithin+keepTimeout)
	defer cancel()
	if !k.g.Manual() {
		// The offsets are fetched only then, because another member may commit these partitions until it leaves.
		if empty, err := k.awaitEmpty(ctx, leave); !empty {
			k.warnIfNotKept(parts, err)
			return
		}
	}
	k.warnIfNotKept(parts, k.keepAsNobody(ctx, parts))
}

// takeOwed returns the partitions whose offsets are yet to be kept, without those of deleted topics.
func (k *keeper) takeOwed() (parts []TopicPartition) {
	g := k.g
	topology := g.Config.Client.Topology()
	g.mu.Lock()
	defer g.mu.Unlock()
	for tp := range k.owed {
		if t := topology.Topic(tp.Topic); t == nil || t.Err != errcode.UnknownTopicOrPartition {
			parts = append(parts, tp)
		}
	}
	clear(k.owed)
	return parts
}

// keepAsNobody succeeds if the group has members, whose offsets do not expire.
func (k *keeper) keepAsNobody(ctx context.Context, parts []TopicPartition) error {
	if k.g.committer.get().transactional() {
		return errUnfenced
	}
	for {
		err := k.keep(ctx, parts, offsets.Nobody)
		if errors.Is(err, errcode.UnknownMemberId) {
			return nil
		}
		if !offsets.Again(err) || wait.Sleep(ctx, k.g.Config.Client.Config().RetryBackoff) != nil {
			return err
		}
	}
}

// awaitEmpty reports whether the group is empty soon. If not, the error is nil only if another member stays.
func (k *keeper) awaitEmpty(ctx context.Context, leave bool) (bool, error) {
	g := k.g
	const describeEvery = 250 * time.Millisecond
	waiting, cancel := withShareOf(ctx, othersLeaveWithin)
	defer cancel()
	for {
		d, err := groups.Describe(ctx, g.Config.Client, g.Config.ID)
		switch {
		case err != nil || slices.ContainsFunc(d.Members, k.isActivePeer):
		case len(d.Members) == 0:
			return true, nil
		case g.Config.Member.InstanceID != "" && !leave:
			return false, errStaticStays
		default:
			return false, errStillListed
		}

		if groups.Refused(err) || wait.Sleep(waiting, describeEvery) != nil {
			return false, err
		}
	}
}

// isActivePeer reports whether a member is another consumer, and has not stopped as far as the coordinator knows.
func (k *keeper) isActivePeer(m groups.Member) bool {
	const stoppedStatic = -2 // the member epoch of KIP-848 with which a stopped static member stays listed
	k.g.mu.Lock()
	defer k.g.mu.Unlock()
	return m.Epoch != stoppedStatic && !slices.Contains(k.memberIDs, m.ID)
}

// withShareOf returns a context for optional work. It ends after limit, or after half of the time that ctx has left.
func withShareOf(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if end, limited := ctx.Deadline(); limited {
		limit = min(limit, time.Until(end)/2)
	}
	return context.WithTimeout(ctx, limit)
}

// keep makes one attempt to commit the stable offsets of partitions again, with the retention.
func (k *keeper) keep(ctx context.Context, parts []TopicPartition, by offsets.Member) error {
	g := k.g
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

func (k *keeper) warnIfNotKept(parts []TopicPartition, err error) {
	g := k.g
	if err != nil {
		slices.SortFunc(parts, TopicPartition.Compare)
		seam.Warn(g.Config.Client, 0, "kafka consumer: the offsets are kept only for the brokers' offsets.retention.minutes",
			"group", g.Config.ID, "partitions", topics.Format(parts), "wanted", g.Config.KeepOffsets, "error", err)
	}
}
