package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Topic is a row of ListTopics and DescribeTopics.
type Topic struct {
	Name       string
	ID         wire.UUID // zero with brokers before 2.8
	Internal   bool      // made by Kafka for itself, such as __consumer_offsets
	Partitions []Partition
	Err        error
}

// Replicas returns the replication factor.
func (t Topic) Replicas() (n int) {
	for _, p := range t.Partitions {
		n = max(n, len(p.Replicas))
	}
	return n
}

// Partition describes one partition. Leader and all lists are broker ids.
type Partition struct {
	ID              int32
	Leader          int32 // -1 if there is none
	LeaderEpoch     int32 // -1 if unknown
	Replicas        []int32
	ISR             []int32 // the replicas in sync
	OfflineReplicas []int32
	ELR             []int32 // eligible leader replicas, outside the ISR (KIP-966); only from DescribeTopics
	LastKnownELR    []int32 // the last ELR, if ISR and ELR are empty
}

// UnderReplicated reports whether replicas are out of sync.
func (p Partition) UnderReplicated() bool { return len(p.ISR) < len(p.Replicas) }

// UnderMinISR reports whether fewer replicas are in sync than min.insync.replicas. Writes with acks=all then fail.
func (p Partition) UnderMinISR(minInsyncReplicas int) bool { return len(p.ISR) < minInsyncReplicas }

// ListTopics returns all topics that the client may describe, including internal ones, sorted by name.
func (a *Admin) ListTopics(ctx context.Context) ([]Topic, error) {
	resp, err := a.metadataResponse(ctx, nil)
	if err != nil {
		return nil, err
	}
	rows, errs := make([]Topic, 0, len(resp.Topics)), make([]error, 0, len(resp.Topics))
	for _, t := range resp.Topics {
		row := metadataTopic(t)
		rows, errs = append(rows, row), append(errs, row.Err)
	}
	sortBy(rows, func(t Topic) string { return t.Name })
	return rows, joinErrors(errs)
}

// DescribeTopics returns topics in the order of the arguments. A missing topic is an error in its row that matches
// errcode.UnknownTopicOrPartition.
func (a *Admin) DescribeTopics(ctx context.Context, names ...string) ([]Topic, error) {
	if len(names) == 0 {
		return nil, outcome(ctx, nil) // an empty list would mean all topics
	}
	names = unique(names)
	found, err := a.topicPartitions(ctx, names)
	if unsupported(err) {
		found, err = a.metadata(ctx, names)
	}
	rows, errs := make([]Topic, 0, len(names)), make([]error, 0, len(names))
	for _, n := range names {
		t, ok := found[n]
		if !ok { // after an error nothing is found
			t = Topic{Name: n, Err: cmp.Or(err, leftOut("describe topic", n))}
		}
		rows, errs = append(rows, t), append(errs, t.Err)
	}
	return rows, outcome(ctx, errs)
}

// topicPartitions describes topics page by page (KIP-966).
func (a *Admin) topicPartitions(ctx context.Context, names []string) (map[string]Topic, error) {
	found := make(map[string]Topic, len(names))
	req := message.NewDescribeTopicPartitionsRequest()
	for _, n := range names {
		req.Topics = append(req.Topics, message.DescribeTopicPartitionsRequestTopicRequest{Name: n})
	}
	for {
		resp, err := request[*message.DescribeTopicPartitionsResponse](ctx, a, client.AnyBroker(), req)
		if err != nil {
			return nil, err
		}
		for _, t := range resp.Topics {
			name := text(t.Name)
			row := found[name] // a topic may continue from the previous page
			row.Name = name
			row.ID = t.TopicId
			row.Internal = t.IsInternal
			row.Err = rowError("describe topic", name, t.ErrorCode, nil)
			for _, p := range t.Partitions {
				row.Partitions = append(row.Partitions, Partition{p.PartitionIndex, p.LeaderId, p.LeaderEpoch, p.ReplicaNodes,
					p.IsrNodes, p.OfflineReplicas, p.EligibleLeaderReplicas, p.LastKnownElr})
			}
			sortPartitions(row.Partitions)
			found[name] = row
		}
		next := resp.NextCursor
		if next == nil {
			return found, nil
		}
		if c := req.Cursor; c != nil && c.TopicName == next.TopicName && c.PartitionIndex == next.PartitionIndex {
			return nil, fmt.Errorf("%w: DescribeTopicPartitions does not get beyond %s-%d", client.ErrProtocol, next.TopicName, next.PartitionIndex)
		}
		req.Cursor = &message.DescribeTopicPartitionsRequestCursor{TopicName: next.TopicName, PartitionIndex: next.PartitionIndex}
	}
}

// metadata describes topics with a Metadata request, which every broker supports. It does not auto-create them.
func (a *Admin) metadata(ctx context.Context, names []string) (map[string]Topic, error) {
	topics := make([]message.MetadataRequestTopic, 0, len(names))
	for _, n := range names {
		topics = append(topics, message.MetadataRequestTopic{Name: new(n)})
	}
	resp, err := a.metadataResponse(ctx, topics)
	if err != nil {
		return nil, err
	}
	found := make(map[string]Topic, len(names))
	for _, t := range resp.Topics {
		row := metadataTopic(t)
		found[row.Name] = row
	}
	return found, nil
}

// onlyBrokers is the empty topic list, for a Metadata request that returns only brokers.
var onlyBrokers = []message.MetadataRequestTopic{}

// metadataResponse requests the metadata of topics; nil means all.
func (a *Admin) metadataResponse(ctx context.Context, topics []message.MetadataRequestTopic) (*message.MetadataResponse, error) {
	req := message.NewMetadataRequest()
	req.Topics, req.AllowAutoTopicCreation = topics, false
	return request[*message.MetadataResponse](ctx, a, client.AnyBroker(), req)
}

func metadataTopic(t message.MetadataResponseTopic) Topic {
	name := text(t.Name)
	row := Topic{Name: name, ID: t.TopicId, Internal: t.IsInternal, Err: rowError("describe topic", name, t.ErrorCode, nil)}
	for _, p := range t.Partitions {
		row.Partitions = append(row.Partitions, Partition{ID: p.PartitionIndex, Leader: p.LeaderId, LeaderEpoch: p.LeaderEpoch,
			Replicas: p.ReplicaNodes, ISR: p.IsrNodes, OfflineReplicas: p.OfflineReplicas})
	}
	sortPartitions(row.Partitions)
	return row
}

func sortPartitions(list []Partition) {
	sortBy(list, func(p Partition) int32 { return p.ID })
}

// AwaitTopic waits until a topic exists and all its partitions have leaders. Use it after CreateTopics, because brokers
// learn of new topics one after the other. The wait ends with ctx or after default.api.timeout.ms.
func (a *Admin) AwaitTopic(ctx context.Context, name string) error {
	retriable := func(err error, _ int) bool { return client.Retriable(err) }
	return a.retry(ctx, retriable, func(ctx context.Context) error {
		topics, err := a.metadata(ctx, []string{name})
		if err != nil {
			return err
		}
		if t, ok := topics[name]; ok {
			return notReady(t)
		}
		return leftOut("await topic", name)
	})
}

// notReady returns an error until all partitions have leaders.
func notReady(t Topic) error {
	if t.Err != nil {
		return t.Err
	}
	for _, p := range t.Partitions {
		if p.Leader < 0 {
			return &Error{Op: "await topic", What: TopicPartition{Topic: t.Name, Partition: p.ID}.String(),
				Code: errcode.LeaderNotAvailable, Message: "the partition has no leader now"}
		}
	}
	return nil
}

// codeOf returns the code in an error.
func codeOf(err error) errcode.Code {
	code := errcode.UnknownServerError
	errors.As(err, &code)
	return code
}
