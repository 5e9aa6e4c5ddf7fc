package offsets

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/internal/hooks"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Member identifies the group member that commits.
type Member struct {
	ID, InstanceID string
	Generation     int32
	Epoch          bool // Generation is a member epoch (KIP-848)
}

// Nobody is the Member for a commit from outside the group. Brokers accept it only while the group is empty.
var Nobody = Member{Generation: -1}

// Commit stores offsets of a group. The result has an entry for each partition: nil, an errcode.Code, or an error that
// matches client.ErrProtocol. All offsets of a topic must have the same TopicID. If any topic has none, the request
// uses topic names.
func Commit(ctx context.Context, cl *client.Client, group string, by Member,
	offsets map[client.TopicPartition]Offset) (map[client.TopicPartition]error, error) {
	out, _, err := CommitWatched(ctx, cl, group, by, offsets)
	return out, err
}

// CommitWatched is Commit, and reports whether it has sent the request more than once. The coordinator may then still
// get an earlier attempt, after later commits.
func CommitWatched(ctx context.Context, cl *client.Client, group string, by Member,
	offsets map[client.TopicPartition]Offset) (_ map[client.TopicPartition]error, resent bool, _ error) {
	req := message.NewOffsetCommitRequest()
	req.GroupId = group
	req.MemberId = by.ID
	req.GenerationIdOrMemberEpoch = by.Generation
	if by.InstanceID != "" {
		req.GroupInstanceId = &by.InstanceID
	}
	least, most := int16(2), int16(0)
	if by.Epoch {
		least = 9
	}
	names := map[wire.UUID]string{}
	for _, tp := range slices.SortedFunc(maps.Keys(offsets), client.TopicPartition.Compare) {
		o, n := offsets[tp], len(req.Topics)
		if n == 0 || req.Topics[n-1].Name != tp.Topic {
			req.Topics = append(req.Topics, message.OffsetCommitRequestTopic{Name: tp.Topic, TopicId: o.TopicID})
			n++
			names[o.TopicID] = tp.Topic
			if o.TopicID.IsZero() {
				most = lastNamed
			}
		}
		t := &req.Topics[n-1]
		t.Partitions = append(t.Partitions, message.OffsetCommitRequestPartition{PartitionIndex: tp.Partition, CommittedOffset: o.At,
			CommittedLeaderEpoch: o.Epoch, CommittedMetadata: &o.Metadata})
	}
	to, sent := client.Coordinator(client.GroupCoordinator, group).Versions(least, most), 0
	resp, err := hooks.RequestCounted(ctx, cl, to, req, &sent)
	response, ok := resp.(*message.OffsetCommitResponse)
	if !ok {
		return nil, sent > 1, err
	}
	out := make(map[client.TopicPartition]error, len(offsets))
	for tp := range offsets {
		out[tp] = errLeftOut
	}
	for _, t := range response.Topics {
		if t.Name == "" {
			t.Name = names[t.TopicId]
		}
		for _, p := range t.Partitions {
			out[client.TopicPartition{Topic: t.Name, Partition: p.PartitionIndex}] = outcome(p.ErrorCode)
		}
	}
	return out, sent > 1, nil
}

// Again reports whether a commit that failed for a partition may succeed later, such as after a rebalance. It is false
// for an unknown topic, which is taken to be deleted.
func Again(err error) bool {
	var code errcode.Code
	if !errors.As(err, &code) || code == errcode.UnknownTopicOrPartition || code == errcode.UnknownTopicId {
		return false
	}
	return code.Retriable() || code == errcode.RebalanceInProgress
}
