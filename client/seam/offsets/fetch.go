package offsets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Committed gives the offsets that a group has committed for partitions. Partitions without one are not in the result. While an
// open transaction may change an offset, Committed waits for its end (KIP-447), until ctx ends or default.api.timeout.ms has
// passed.
func Committed(ctx context.Context, cl *client.Client, group string, parts ...client.TopicPartition) (map[client.TopicPartition]Offset, error) {
	limit := cl.Config().APITimeout
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("%w within default.api.timeout.ms (%s)", client.ErrTimeout, limit))
	defer cancel()
	out := make(map[client.TopicPartition]Offset, len(parts))
	began := time.Now()
	for attempt := 1; len(parts) > 0; attempt++ {
		found, err := Fetch(ctx, cl, Query{Group: group, Partitions: parts, Stable: true, ByID: true})
		if err != nil {
			return nil, err
		}
		parts = nil
		var again error
		for _, tp := range slices.SortedFunc(maps.Keys(found), client.TopicPartition.Compare) {
			switch o := found[tp]; {
			case errors.Is(o.Err, errcode.UnknownTopicId): // the client has the id of a deleted topic, or the broker's metadata is stale
				cl.RefreshMetadata()
				fallthrough
			case errors.Is(o.Err, errcode.UnstableOffsetCommit):
				parts, again = append(parts, tp), cmp.Or(again, o.Err)
			case o.Err != nil:
				return nil, &client.OpError{Op: "OffsetFetch", Topic: tp.Topic, Partition: tp.Partition, Attempts: attempt,
					Elapsed: time.Since(began), Err: o.Err}
			case o.At >= 0:
				out[tp] = o.Offset
			}
		}
		if len(parts) == 0 {
			break
		}
		if wait.Sleep(ctx, cl.Config().RetryBackoff) != nil {
			return nil, &client.OpError{Op: "OffsetFetch", Topic: parts[0].Topic, Partition: parts[0].Partition, Attempts: attempt,
				Elapsed: time.Since(began), Err: fmt.Errorf("%w: %w", again, context.Cause(ctx))}
		}
	}
	return out, nil
}

// Query is the input of Fetch.
type Query struct {
	Group      string
	Partitions []client.TopicPartition // none: all that the group has committed
	// Stable refuses offsets that an open transaction may change, with UNSTABLE_OFFSET_COMMIT. Brokers before 2.5 ignore it.
	Stable bool
	// ByID names topics by the ids that the client knows, if it knows them all, so that a topic which was deleted and created
	// again has no offsets.
	ByID bool
}

// Fetched is the result of Fetch for one partition.
type Fetched struct {
	Offset
	Err error // an errcode.Code, or an error that matches client.ErrProtocol
}

// Fetch requests committed offsets, without retrying single partitions. The result has an entry for each partition of
// the query.
func Fetch(ctx context.Context, cl *client.Client, q Query) (map[client.TopicPartition]Fetched, error) {
	req := &fetch{message.NewOffsetFetchRequest()}
	req.RequireStable = q.Stable
	g := message.OffsetFetchRequestGroup{GroupId: q.Group, MemberEpoch: -1}
	names, most := map[wire.UUID]string{}, int16(0)
	if !q.ByID || len(q.Partitions) == 0 {
		most = lastNamed
	}
	out := make(map[client.TopicPartition]Fetched, len(q.Partitions))
	topology := cl.Topology()
	for _, tp := range slices.SortedFunc(slices.Values(q.Partitions), client.TopicPartition.Compare) {
		if _, twice := out[tp]; twice {
			continue
		}
		out[tp] = Fetched{Offset{At: -1, Epoch: -1}, errLeftOut}
		n := len(g.Topics)
		if n == 0 || g.Topics[n-1].Name != tp.Topic {
			t := message.OffsetFetchRequestTopics{Name: tp.Topic}
			if known := topology.Topic(tp.Topic); known != nil {
				t.TopicId = known.ID
			}
			names[t.TopicId] = tp.Topic
			if t.TopicId.IsZero() {
				most = lastNamed
			}
			g.Topics = append(g.Topics, t)
			n++
		}
		t := &g.Topics[n-1]
		t.PartitionIndexes = append(t.PartitionIndexes, tp.Partition)
	}
	req.Groups = []message.OffsetFetchRequestGroup{g}
	resp, err := cl.Request(ctx, client.Coordinator(client.GroupCoordinator, q.Group).Versions(1, most), req)
	if errors.Is(err, errcode.GroupIdNotFound) {
		return uncommitted(out), nil
	}
	if err != nil {
		return nil, err
	}
	response := resp.(*message.OffsetFetchResponse)
	add := func(topic string, p message.OffsetFetchResponsePartitions) {
		out[client.TopicPartition{Topic: topic, Partition: p.PartitionIndex}] = Fetched{
			Offset{At: p.CommittedOffset, Epoch: p.CommittedLeaderEpoch, Metadata: text(p.Metadata)}, outcome(p.ErrorCode)}
	}
	for _, t := range response.Topics { // before version 8
		for _, p := range t.Partitions {
			add(t.Name, message.OffsetFetchResponsePartitions{PartitionIndex: p.PartitionIndex, CommittedOffset: p.CommittedOffset,
				CommittedLeaderEpoch: p.CommittedLeaderEpoch, Metadata: p.Metadata, ErrorCode: p.ErrorCode})
		}
	}
	for _, g := range response.Groups {
		if errcode.Code(g.ErrorCode) == errcode.GroupIdNotFound {
			return uncommitted(out), nil
		}
		if err := outcome(g.ErrorCode); err != nil {
			return nil, &client.OpError{Op: "OffsetFetch", Partition: -1, Attempts: 1, Err: fmt.Errorf("group %q: %w", g.GroupId, err)}
		}
		for _, t := range g.Topics {
			if t.Name == "" {
				t.Name = names[t.TopicId]
			}
			for _, p := range t.Partitions {
				add(t.Name, p)
			}
		}
	}
	return out, nil
}

// uncommitted gives each partition the result of a group without offsets. That is how Apache Kafka responds for a group
// that does not exist. Other brokers, such as kfake, respond with GROUP_ID_NOT_FOUND.
func uncommitted(results map[client.TopicPartition]Fetched) map[client.TopicPartition]Fetched {
	for tp := range results {
		results[tp] = Fetched{Offset: Offset{At: -1, Epoch: -1}}
	}
	return results
}

// fetch is an OffsetFetch request that adapts its fields to the version in which it is encoded.
type fetch struct{ *message.OffsetFetchRequest }

// AppendTo appends the request. Before version 8 it is about one group. Before version 7 it cannot refuse unstable offsets.
func (r *fetch) AppendTo(dst []byte, version int16) ([]byte, error) {
	if version >= 8 {
		return r.OffsetFetchRequest.AppendTo(dst, version)
	}
	old, g := message.NewOffsetFetchRequest(), r.Groups[0]
	old.GroupId = g.GroupId
	old.RequireStable = r.RequireStable && version >= 7
	old.Topics = nil // null means all topics
	for _, t := range g.Topics {
		old.Topics = append(old.Topics, message.OffsetFetchRequestTopic{Name: t.Name, PartitionIndexes: t.PartitionIndexes})
	}
	return old.AppendTo(dst, version)
}
