package admin

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Reassign moves partitions to other brokers, or changes their number of replicas. The first broker of each list is the preferred leader.
// Reassign returns when the moves have begun; ListReassignments shows those that still run. It needs brokers from 2.4 on.
func (a *Admin) Reassign(ctx context.Context, replicas map[TopicPartition][]int32) ([]ChangedPartition, error) {
	return a.reassign(ctx, "reassign", sortedPartitions(replicas), func(tp TopicPartition) []int32 {
		return append([]int32{}, replicas[tp]...) // nil would cancel
	})
}

// CancelReassignments stops running reassignments, and restores the partitions' previous replicas. It needs brokers
// from 2.4 on.
func (a *Admin) CancelReassignments(ctx context.Context, partitions ...TopicPartition) ([]ChangedPartition, error) {
	return a.reassign(ctx, "cancel the reassignment of", partitions, func(TopicPartition) []int32 { return nil })
}

func (a *Admin) reassign(ctx context.Context, op string, partitions []TopicPartition, replicas func(TopicPartition) []int32) ([]ChangedPartition, error) {
	return changePartitions(ctx, op, partitions, func(topics []topicPartitions, note noteChange) error {
		req := message.NewAlterPartitionReassignmentsRequest()
		req.TimeoutMs = a.brokerTimeoutMs(ctx)
		for _, t := range topics {
			one := message.ReassignableTopic{Name: t.name}
			for _, p := range t.partitions {
				one.Partitions = append(one.Partitions, message.ReassignablePartition{PartitionIndex: p,
					Replicas: replicas(TopicPartition{Topic: t.name, Partition: p})})
			}
			req.Topics = append(req.Topics, one)
		}
		resp, err := request[*message.AlterPartitionReassignmentsResponse](ctx, a, client.Controller(), req)
		if err != nil {
			return err
		}
		for _, t := range resp.Responses {
			for _, p := range t.Partitions {
				note(t.Name, p.PartitionIndex, p.ErrorCode, p.ErrorMessage)
			}
		}
		return nil
	})
}

// Reassignment is a row of ListReassignments. The lists are broker ids.
type Reassignment struct {
	TopicPartition
	Replicas []int32 // the old and the new ones
	Adding   []int32
	Removing []int32 // when the new ones are in sync
}

// ListReassignments returns the partitions that are moving, sorted by topic and partition. It needs brokers from 2.4 on.
func (a *Admin) ListReassignments(ctx context.Context) ([]Reassignment, error) {
	req := &message.ListPartitionReassignmentsRequest{TimeoutMs: a.brokerTimeoutMs(ctx)}
	resp, err := request[*message.ListPartitionReassignmentsResponse](ctx, a, client.Controller(), req)
	if err != nil {
		return nil, err
	}
	var rows []Reassignment
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			rows = append(rows, Reassignment{TopicPartition{Topic: t.Name, Partition: p.PartitionIndex}, p.Replicas, p.AddingReplicas, p.RemovingReplicas})
		}
	}
	sortFunc(rows, func(x, y Reassignment) int { return x.Compare(y.TopicPartition) })
	return rows, nil
}
