package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ShareGroupOffset is a row of ListShareGroupOffsets: the progress of a share group in one partition.
type ShareGroupOffset struct {
	TopicPartition
	// Start is the share-partition start offset: all records before it are finished. It is -1 before the first
	// acknowledgement. Brokers store it with the next acknowledgement, so it can trail although Lag is zero.
	Start       int64
	Lag         int64 // records that are not finished; -1 if unknown
	LeaderEpoch int32 // of the partition; -1 if unknown
	Err         error
}

// String returns the partition with its start and lag, or the error.
func (o ShareGroupOffset) String() string {
	return rowString(o.TopicPartition, o.Err, "@%s, lag %s", numberOrDash(o.Start), numberOrDash(o.Lag))
}

// ListShareGroupOffsets returns the progress of a share group, in the order of the given partitions. Without partitions
// it returns all that the group reads. It needs brokers from 4.2 on.
func (a *Admin) ListShareGroupOffsets(ctx context.Context, group string, partitions ...TopicPartition) ([]ShareGroupOffset, error) {
	partitions = unique(partitions)
	var found map[TopicPartition]ShareGroupOffset
	err := a.atCoordinators(ctx, client.GroupCoordinator, []string{group}, func(ctx context.Context, at client.Node, _ []int, errs []error) {
		result := a.shareOffsets(ctx, at.ID, []string{group}, partitions)[group]
		found, errs[0] = result.found, result.err
	})[0]
	if len(partitions) == 0 {
		partitions = sortedPartitions(found)
	}
	rows, errs := make([]ShareGroupOffset, len(partitions)), []error{err}
	for i, tp := range partitions {
		var ok bool
		rows[i], ok = found[tp]
		if !ok {
			rows[i] = ShareGroupOffset{tp, -1, -1, -1, cmp.Or(err, leftOut("list offsets of share group "+group+" for", tp.String()))}
		}
		errs = append(errs, rows[i].Err)
	}
	return rows, joinErrors(errs)
}

// shareProgress is the result of shareOffsets for one group.
type shareProgress struct {
	found map[TopicPartition]ShareGroupOffset
	err   error
}

// shareOffsets sends one DescribeShareGroupOffsets request. The result has an entry for each group.
func (a *Admin) shareOffsets(ctx context.Context, broker int32, groups []string, partitions []TopicPartition) map[string]shareProgress {
	const op = "list offsets of share group"
	var topics []message.DescribeShareGroupOffsetsRequestTopic
	for _, t := range byTopic(partitions) {
		topics = append(topics, message.DescribeShareGroupOffsetsRequestTopic{TopicName: t.name, Partitions: t.partitions})
	}
	req := &message.DescribeShareGroupOffsetsRequest{}
	for _, group := range groups {
		req.Groups = append(req.Groups, message.DescribeShareGroupOffsetsRequestGroup{GroupId: group, Topics: topics})
	}
	resp, err := once[*message.DescribeShareGroupOffsetsResponse](ctx, a, broker, 0, req)
	results := make(map[string]shareProgress, len(groups))
	for _, group := range groups {
		results[group] = shareProgress{err: cmp.Or(err, leftOut(op, group))}
	}
	if err != nil {
		return results
	}
	for _, g := range resp.Groups {
		found := map[TopicPartition]ShareGroupOffset{}
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				tp := TopicPartition{Topic: t.TopicName, Partition: p.PartitionIndex}
				failed := rowError(op+" "+g.GroupId+" for", tp.String(), p.ErrorCode, p.ErrorMessage)
				found[tp] = ShareGroupOffset{tp, p.StartOffset, p.Lag, p.LeaderEpoch, failed}
			}
		}
		results[g.GroupId] = shareProgress{found, rowError(op, g.GroupId, g.ErrorCode, g.ErrorMessage)}
	}
	return results
}

// AlterShareGroupOffsets sets the start offsets of a share group. That drops all acknowledgements and delivery counts
// in these partitions. If the group does not exist, it is created. If it has members, the error matches
// errcode.NonEmptyGroup. Rows are sorted by topic and partition. It needs brokers from 4.2 on.
//
// To move a group to a place such as Earliest or a time, use ResetGroupOffsets.
func (a *Admin) AlterShareGroupOffsets(ctx context.Context, group string, starts map[TopicPartition]int64) ([]AlteredOffset, error) {
	const op = "alter offsets of share group"
	partitions := sortedPartitions(starts)
	errs := a.rounds(ctx, len(partitions), transient, func(ctx context.Context, left []int, errs []error) {
		req := &message.AlterShareGroupOffsetsRequest{GroupId: group}
		for _, t := range byTopic(at(partitions, left)) {
			topic := message.AlterShareGroupOffsetsRequestTopic{TopicName: t.name}
			for _, p := range t.partitions {
				topic.Partitions = append(topic.Partitions, message.AlterShareGroupOffsetsRequestPartition{PartitionIndex: p,
					StartOffset: starts[TopicPartition{Topic: t.name, Partition: p}]})
			}
			req.Topics = append(req.Topics, topic)
		}
		resp, err := request[*message.AlterShareGroupOffsetsResponse](ctx, a, coordinatorOf(group), req)
		if resp != nil {
			err = topError(err, op, group, resp.ErrorCode, resp.ErrorMessage)
		}
		setAll(errs, left, cmp.Or(err, leftOut(op, group)))
		if err != nil {
			return
		}
		for _, t := range resp.Responses {
			for _, p := range t.Partitions {
				if i, ok := slices.BinarySearchFunc(partitions, TopicPartition{Topic: t.TopicName, Partition: p.PartitionIndex}, TopicPartition.Compare); ok {
					errs[i] = rowError(op+" "+group+" for", partitions[i].String(), p.ErrorCode, p.ErrorMessage)
				}
			}
		}
	})
	return alteredOffsets(ctx, partitions, errs)
}

// DeletedShareOffsets is a row of DeleteShareGroupOffsets.
type DeletedShareOffsets struct {
	Topic string
	Err   error
}

// DeleteShareGroupOffsets deletes a share group's state for topics. It then reads them as a new group does. If the
// group has members, the error matches errcode.NonEmptyGroup. It needs brokers from 4.2 on.
func (a *Admin) DeleteShareGroupOffsets(ctx context.Context, group string, topics ...string) ([]DeletedShareOffsets, error) {
	const op = "delete offsets of share group"
	topics = unique(topics)
	errs := a.rounds(ctx, len(topics), throttled, func(ctx context.Context, left []int, errs []error) {
		req := &message.DeleteShareGroupOffsetsRequest{GroupId: group}
		for _, name := range at(topics, left) {
			req.Topics = append(req.Topics, message.DeleteShareGroupOffsetsRequestTopic{TopicName: name})
		}
		resp, err := request[*message.DeleteShareGroupOffsetsResponse](ctx, a, coordinatorOf(group), req)
		if resp != nil {
			err = topError(err, op, group, resp.ErrorCode, resp.ErrorMessage)
		}
		setAll(errs, left, cmp.Or(err, leftOut(op, group)))
		if err != nil {
			return
		}
		for _, t := range resp.Responses {
			if i := slices.Index(topics, t.TopicName); i >= 0 {
				errs[i] = rowError(op+" "+group+" for", t.TopicName, t.ErrorCode, t.ErrorMessage)
			}
		}
	})
	rows := make([]DeletedShareOffsets, len(topics))
	for i, err := range errs {
		rows[i] = DeletedShareOffsets{topics[i], err}
	}
	return rows, outcome(ctx, errs)
}
