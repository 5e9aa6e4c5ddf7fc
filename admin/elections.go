package admin

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Election says which replica ElectLeaders makes the leader.
type Election int8

const (
	// PreferredElection elects the first replica of a partition, if it is in sync. That rebalances leadership after
	// restarts.
	PreferredElection Election = 0
	// UncleanElection elects any live replica of a partition without a leader. Records that this replica lacks are
	// lost.
	UncleanElection Election = 1
)

// ChangedPartition is a row of ElectLeaders, Reassign and CancelReassignments.
type ChangedPartition struct {
	TopicPartition
	Unchanged bool // there was nothing to do: no election was needed, or no reassignment was running
	Err       error
}

// String returns the partition and the outcome.
func (c ChangedPartition) String() string {
	if c.Unchanged {
		return rowString(c.TopicPartition, c.Err, ": unchanged")
	}
	return rowString(c.TopicPartition, c.Err, ": changed")
}

// ElectLeaders elects leaders for the partitions. It needs brokers from 2.2 on, and from 2.4 on for UncleanElection.
func (a *Admin) ElectLeaders(ctx context.Context, kind Election, partitions ...TopicPartition) ([]ChangedPartition, error) {
	return changePartitions(ctx, "elect the leader of", partitions, func(topics []topicPartitions, note noteChange) error {
		req := &message.ElectLeadersRequest{ElectionType: int8(kind), TimeoutMs: a.brokerTimeoutMs(ctx)}
		for _, t := range topics {
			req.TopicPartitions = append(req.TopicPartitions, message.ElectLeadersRequestTopicPartitions{Topic: t.name, Partitions: t.partitions})
		}
		resp, err := request[*message.ElectLeadersResponse](ctx, a, client.Controller(), req)
		if err != nil {
			return err
		}
		for _, t := range resp.ReplicaElectionResults {
			for _, p := range t.PartitionResult {
				note(t.Topic, p.PartitionId, p.ErrorCode, p.ErrorMessage)
			}
		}
		return nil
	})
}

// noteChange receives the controller's result for one partition.
type noteChange func(topic string, partition int32, code int16, text *string)

// changePartitions calls send once and returns a row for each partition. Without partitions it sends nothing, because
// the controller would take that to mean all.
func changePartitions(ctx context.Context, op string, partitions []TopicPartition, send func([]topicPartitions, noteChange) error) ([]ChangedPartition, error) {
	partitions = unique(partitions)
	if len(partitions) == 0 {
		return nil, context.Cause(ctx)
	}
	results := map[TopicPartition]ChangedPartition{}
	failed := send(byTopic(partitions), func(topic string, partition int32, code int16, text *string) {
		tp := TopicPartition{Topic: topic, Partition: partition}
		if c := errcode.Code(code); c == errcode.ElectionNotNeeded || c == errcode.NoReassignmentInProgress {
			results[tp] = ChangedPartition{Unchanged: true}
		} else {
			results[tp] = ChangedPartition{Err: rowError(op, tp.String(), code, text)}
		}
	})
	rows, errs := make([]ChangedPartition, len(partitions)), make([]error, len(partitions))
	for i, tp := range partitions {
		row, responded := results[tp]
		row.TopicPartition = tp
		if failed != nil {
			row.Err = failed
		} else if !responded {
			row.Err = leftOut(op, tp.String())
		}
		rows[i], errs[i] = row, row.Err
	}
	return rows, joinErrors(errs)
}
