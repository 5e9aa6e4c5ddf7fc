package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// GroupOffset is a row of ListGroupOffsets: the committed offset of a group in one partition.
type GroupOffset struct {
	TopicPartition
	Offset      int64 // of the next record to read; -1 if the group has none
	LeaderEpoch int32 // of the record before it; -1 if unknown
	Metadata    string
	Err         error
}

// String returns the partition with the offset, or the error.
func (o GroupOffset) String() string {
	return rowString(o.TopicPartition, o.Err, "@%d", o.Offset)
}

// ListGroupOffsets returns the committed offsets of a group, in the order of the given partitions. Without partitions
// it returns all committed offsets. A group that does not exist has none.
//
// If an open transaction has pending offsets for a partition, ListGroupOffsets waits until the transaction ends, as
// consumers do. So a program that starts from these offsets processes nothing twice. The wait ends with ctx or after
// default.api.timeout.ms; the error then matches errcode.UnstableOffsetCommit. With brokers before 2.5 there is no
// wait. ListGroupOffsetsNow never waits.
func (a *Admin) ListGroupOffsets(ctx context.Context, group string, partitions ...TopicPartition) ([]GroupOffset, error) {
	return a.listGroupOffsets(ctx, group, true, partitions)
}

// ListGroupOffsetsNow is ListGroupOffsets without the wait for open transactions. Use it to watch a group. An offset may
// change when a transaction ends.
func (a *Admin) ListGroupOffsetsNow(ctx context.Context, group string, partitions ...TopicPartition) ([]GroupOffset, error) {
	return a.listGroupOffsets(ctx, group, false, partitions)
}

func (a *Admin) listGroupOffsets(ctx context.Context, group string, stable bool, partitions []TopicPartition) ([]GroupOffset, error) {
	partitions = unique(partitions)
	found := map[TopicPartition]GroupOffset{}
	some := partitions
	unstable := func(err error, _ int) bool { return errors.Is(err, errcode.UnstableOffsetCommit) }
	err := a.retry(ctx, unstable, func(ctx context.Context) error {
		rows, err := a.fetchOffsets(ctx, group, stable, some)
		if err != nil {
			return err
		}
		maps.Copy(found, rows)
		some = nil
		for tp, row := range rows {
			if unstable(row.Err, 0) {
				some, err = append(some, tp), row.Err
			}
		}
		return err
	})
	for tp, row := range found {
		if unstable(row.Err, 0) {
			row.Err = err // with the reason why the wait ended
			found[tp] = row
		}
	}
	rows := make([]GroupOffset, 0, len(partitions))
	if len(partitions) == 0 {
		if err != nil && len(found) == 0 {
			return nil, err
		}
		rows = byPartition(found)
		rows = slices.DeleteFunc(rows, func(o GroupOffset) bool { return o.Offset < 0 && o.Err == nil })
	}
	for _, tp := range partitions {
		row, ok := found[tp]
		if !ok {
			row = GroupOffset{TopicPartition: tp, Offset: -1, LeaderEpoch: -1}
			row.Err = cmp.Or(err, leftOut("list offsets of group "+group+" for", tp.String()))
		}
		rows = append(rows, row)
	}
	errs := make([]error, len(rows))
	for i := range rows {
		errs[i] = rows[i].Err
	}
	return rows, joinErrors(errs)
}

// fetchOffsets sends one OffsetFetch request.
func (a *Admin) fetchOffsets(ctx context.Context, group string, stable bool, partitions []TopicPartition) (map[TopicPartition]GroupOffset, error) {
	fetched, err := offsets.Fetch(ctx, a.cl, offsets.Query{Group: group, Partitions: partitions, Stable: stable})
	if err != nil {
		return nil, err
	}
	found := make(map[TopicPartition]GroupOffset, len(fetched))
	for tp, o := range fetched {
		hint := ""
		if errors.Is(o.Err, errcode.UnstableOffsetCommit) {
			hint = "an open transaction is about to commit an offset there"
		}
		found[tp] = GroupOffset{tp, o.At, o.Epoch, o.Metadata, partitionError("list offsets of group "+group+" for", tp, o.Err, hint)}
	}
	return found, nil
}

// groupOffsets holds all committed offsets of a group, or its error.
type groupOffsets struct {
	rows []GroupOffset
	err  error
}

// offsetBatch is the most groups in one OffsetFetch request. It bounds the size of the response.
const offsetBatch = 100

// committedAt fetches all offsets of groups from their coordinator, without waiting for transactions.
//
// A group that fails in a batch is requested again alone. Brokers before 3.0 have no batches, and a broker may refuse
// a whole batch because of one group. A response above the client's MaxResponseBytes closes the connection.
func (a *Admin) committedAt(ctx context.Context, broker int32, groups []string) map[string]groupOffsets {
	results := a.fetchBatches(ctx, broker, groups, offsetBatch)
	if len(groups) == 1 {
		return results
	}
	again := slices.DeleteFunc(slices.Clone(groups), func(group string) bool {
		err := results[group].err
		refused := errors.As(err, new(errcode.Code))
		tooLarge := errors.Is(err, client.ErrProtocol) || errors.Is(err, client.ErrDisconnected)
		return !refused && !tooLarge && !unsupported(err)
	})
	maps.Copy(results, a.fetchBatches(ctx, broker, again, 1))
	return results
}

// fetchBatches sends OffsetFetch requests for size groups each, side by side.
func (a *Admin) fetchBatches(ctx context.Context, broker int32, groups []string, size int) map[string]groupOffsets {
	batches := slices.Collect(slices.Chunk(groups, size))
	responses, errs := make([]*message.OffsetFetchResponse, len(batches)), make([]error, len(batches))
	by := route{broker: broker, purpose: seam.Group, least: firstOffsetFetchOfAll, most: lastOffsetFetchByName}
	a.sideBySide(len(batches), func(i int) {
		responses[i], errs[i] = onceBy[*message.OffsetFetchResponse](ctx, a, by, fetchAllOffsets(batches[i]))
	})
	results := make(map[string]groupOffsets, len(groups))
	for i, batch := range batches {
		for _, group := range batch {
			results[group] = groupOffsets{err: cmp.Or(errs[i], leftOut("list offsets of group", group))}
		}
		if errs[i] == nil {
			for _, g := range fetchedGroups(responses[i], batch[0]) {
				results[g.GroupId] = offsetsOf(g)
			}
		}
	}
	return results
}

func offsetsOf(g message.OffsetFetchResponseGroup) groupOffsets {
	if errcode.Code(g.ErrorCode) == errcode.GroupIdNotFound { // Apache Kafka responds with no offsets instead
		return groupOffsets{}
	}
	if g.ErrorCode != 0 {
		cause := fmt.Errorf("group %q: %w", g.GroupId, errcode.FromCode(g.ErrorCode))
		return groupOffsets{err: &client.OpError{Op: "OffsetFetch", Partition: -1, Attempts: 1, Err: cause}}
	}
	var rows []GroupOffset
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			tp := TopicPartition{Topic: t.Name, Partition: p.PartitionIndex}
			err := rowError("list offsets of group "+g.GroupId+" for", tp.String(), p.ErrorCode, nil)
			if p.CommittedOffset >= 0 || err != nil {
				rows = append(rows, GroupOffset{tp, p.CommittedOffset, p.CommittedLeaderEpoch, text(p.Metadata), err})
			}
		}
	}
	return groupOffsets{rows: rows}
}

// NewOffset is an offset for AlterGroupOffsets.
type NewOffset struct {
	Offset int64 // of the next record to read
	// LeaderEpoch is that of the record before Offset, if known. It lets consumers detect log truncation.
	LeaderEpoch *int32
	Metadata    string
}

// AlteredOffset is a row of AlterGroupOffsets and DeleteGroupOffsets.
type AlteredOffset struct {
	TopicPartition
	Err error
}

// String returns the partition, or the error.
func (o AlteredOffset) String() string {
	return rowString(o.TopicPartition, o.Err, "")
}

// AlterGroupOffsets commits offsets for a group. If the group does not exist, it is created. If the group has members, the
// error matches errcode.UnknownMemberId: stop its consumers first. Rows are sorted by topic and partition.
//
// To move a group to a place such as Earliest or a time, use ResetGroupOffsets.
func (a *Admin) AlterGroupOffsets(ctx context.Context, group string, to map[TopicPartition]NewOffset) ([]AlteredOffset, error) {
	partitions := sortedPartitions(to)
	errs := a.rounds(ctx, len(partitions), commitRetriable, func(ctx context.Context, left []int, errs []error) {
		list := make(map[TopicPartition]offsets.Offset, len(left))
		for _, i := range left {
			list[partitions[i]] = to[partitions[i]].committable()
		}
		outcome, err := offsets.Commit(ctx, a.cl, group, offsets.Nobody, list)
		if err != nil {
			setAll(errs, left, err)
			return
		}
		for _, i := range left {
			err := outcome[partitions[i]]
			errs[i] = partitionError("alter offset of group "+group+" for", partitions[i], err, offsetHint(err))
		}
	})
	return alteredOffsets(ctx, partitions, errs)
}

// commitRetriable reports whether a commit may succeed later. Like Kafka's Admin, it retries during a rebalance.
func commitRetriable(err error, round int) bool {
	return errors.Is(err, errcode.RebalanceInProgress) || transient(err, round)
}

// committable converts the offset for offsets.Commit.
func (o NewOffset) committable() offsets.Offset {
	out := offsets.Offset{At: o.Offset, Epoch: -1, Metadata: o.Metadata}
	if o.LeaderEpoch != nil {
		out.Epoch = *o.LeaderEpoch
	}
	return out
}

// DeleteGroupOffsets deletes the committed offsets of partitions. If members subscribe to the topic, the error matches
// errcode.GroupSubscribedToTopic: stop them first. It needs brokers from 2.4 on.
func (a *Admin) DeleteGroupOffsets(ctx context.Context, group string, partitions ...TopicPartition) ([]AlteredOffset, error) {
	partitions = unique(partitions)
	errs := a.rounds(ctx, len(partitions), transient, func(ctx context.Context, left []int, errs []error) {
		req := message.NewOffsetDeleteRequest()
		req.GroupId = group
		for _, t := range byTopic(at(partitions, left)) {
			topic := message.OffsetDeleteRequestTopic{Name: t.name}
			for _, p := range t.partitions {
				topic.Partitions = append(topic.Partitions, message.OffsetDeleteRequestPartition{PartitionIndex: p})
			}
			req.Topics = append(req.Topics, topic)
		}
		resp, err := request[*message.OffsetDeleteResponse](ctx, a, coordinatorOf(group), req)
		if err != nil {
			if resp != nil && resp.ErrorCode != 0 {
				err = rowError("delete offsets of group", group, resp.ErrorCode, nil)
			}
			setAll(errs, left, err)
			return
		}
		codes := map[TopicPartition]int16{}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				codes[TopicPartition{Topic: t.Name, Partition: p.PartitionIndex}] = p.ErrorCode
			}
		}
		for _, i := range left {
			code, ok := codes[partitions[i]]
			hint := offsetHint(errcode.Code(code))
			errs[i] = resultError("delete offset of group "+group+" for", partitions[i].String(), ok, code, &hint)
		}
	})
	return alteredOffsets(ctx, partitions, errs)
}

// partitionError converts a partition's error from package offsets to that of a row. err is nil, an error code, or says
// that the response omits the partition.
func partitionError(op string, tp TopicPartition, err error, hint string) error {
	var code errcode.Code
	switch {
	case err == nil:
		return nil
	case errors.As(err, &code):
		return rowError(op, tp.String(), int16(code), &hint)
	}
	return leftOut(op, tp.String())
}

// offsetHint says what to do when a group's offset cannot be changed.
func offsetHint(err error) string {
	switch {
	case errors.Is(err, errcode.UnknownMemberId):
		return "only the members of the group may commit while it has any: stop its consumers first"
	case errors.Is(err, errcode.OffsetMetadataTooLarge):
		return "Metadata is longer than the broker's offset.metadata.max.bytes (4096 by default)"
	case errors.Is(err, errcode.GroupSubscribedToTopic):
		return "members of the group subscribe to the topic: stop its consumers first"
	}
	return ""
}

func alteredOffsets(ctx context.Context, partitions []TopicPartition, errs []error) ([]AlteredOffset, error) {
	rows := make([]AlteredOffset, len(partitions))
	for i, err := range errs {
		rows[i] = AlteredOffset{partitions[i], err}
	}
	return rows, outcome(ctx, errs)
}

// at returns the elements with these indexes.
func at[T any](list []T, indexes []int) []T {
	out := make([]T, len(indexes))
	for n, i := range indexes {
		out[n] = list[i]
	}
	return out
}

type topicPartitions struct {
	name       string
	partitions []int32
}

// byTopic groups partitions by topic, in the order of the topics' first partitions.
func byTopic(list []TopicPartition) (topics []topicPartitions) {
	index := map[string]int{}
	for _, tp := range list {
		i, known := index[tp.Topic]
		if !known {
			i = len(topics)
			index[tp.Topic] = i
			topics = append(topics, topicPartitions{name: tp.Topic})
		}
		topics[i].partitions = append(topics[i].partitions, tp.Partition)
	}
	return topics
}

// checkInactive returns the type of a group. It returns an error if the group has members, because its offsets cannot
// be changed then.
func (a *Admin) checkInactive(ctx context.Context, group string) (GroupType, error) {
	rows, err := a.DescribeGroups(ctx, group)
	switch {
	case errors.Is(err, errcode.GroupIdNotFound):
		return "", nil // it will be created
	case err != nil:
		return "", err
	}
	if s := rows[0].State; len(rows[0].Members) > 0 || (s != GroupEmpty && s != GroupDead) {
		err = &ActiveGroupError{Group: group, State: s, Members: len(rows[0].Members)}
	}
	return rows[0].Type, err
}

// ActiveGroupError means that the offsets of a group cannot be changed because it has members. It matches
// errcode.NonEmptyGroup.
type ActiveGroupError struct {
	Group   string
	State   GroupState
	Members int
}

// Error returns the state of the group and what to do.
func (e *ActiveGroupError) Error() string {
	return fmt.Sprintf("offsets of group '%s' can only be reset while it has no members, but it is %s with %d members: "+
		"stop its consumers or remove its members, and try again",
		e.Group, e.State, e.Members)
}

// Unwrap returns errcode.NonEmptyGroup.
func (e *ActiveGroupError) Unwrap() error { return errcode.NonEmptyGroup }
