package controller

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A reassignment moves a partition to other brokers. First the replica list becomes the target replicas, followed by
// those to be removed. The ISR change that brings the last new replica in sync completes it
// (partitionChange.completeReassignment).
//
//	replicas 1 2 3 ──► 4 2 1 3, adding 4, removing 1 3 ──AlterPartition, ISR 1 2 3 4──► 4 2
//	    ▲                            │
//	    └───────── cancelled ────────┘

// reassign begins reassignments, replaces them by others, and cancels them.
func (c *Controller) reassign(v View, r *message.AlterPartitionReassignmentsRequest) Result {
	resp := message.NewAlterPartitionReassignmentsResponse()
	resp.ErrorMessage, resp.AllowReplicationFactorChange = nil, r.AllowReplicationFactorChange
	s := c.changes(v.Image)
	for i := range r.Topics {
		t := &r.Topics[i]
		topicResult := message.ReassignableTopicResponse{Name: t.Name}
		for _, p := range t.Partitions {
			err := s.reassign(t.Name, p, r.AllowReplicationFactorChange)
			topicResult.Partitions = append(topicResult.Partitions,
				message.ReassignablePartitionResponse{PartitionIndex: p.PartitionIndex,
					ErrorCode: int16(err.code), ErrorMessage: err.message})
		}
		resp.Responses = append(resp.Responses, topicResult)
	}
	return Result{Records: s.records, Response: resp}
}

func (s *changes) reassign(topic string, r message.ReassignablePartition, otherFactor bool) apiError {
	t := s.image.Topic(topic)
	p := t.Partition(r.PartitionIndex)
	switch {
	case t == nil:
		return refuse(errcode.UnknownTopicOrPartition, "Unable to find a topic named %s.", topic)
	case p == nil:
		return refuse(errcode.UnknownTopicOrPartition, "Unable to find partition %s:%d.", topic, r.PartitionIndex)
	case r.Replicas == nil:
		return s.cancel(t, p)
	}
	if err := checkAssignment(s.image, r.Replicas, 0); err.failed() {
		return err
	}
	if had := len(except(p.Replicas, p.RemovingReplicas)); !otherFactor && had != len(r.Replicas) {
		return refuse(errcode.InvalidReplicationFactor, "The replication factor is changed from %d to %d", had, len(r.Replicas))
	}
	change := s.of(t, p)
	change.adding, change.removing = except(r.Replicas, p.Replicas), except(p.Replicas, r.Replicas)
	if len(change.adding) == 0 { // when replacing a reassignment, keep waiting for its added replicas that stay
		change.adding = except(p.AddingReplicas, change.removing)
	}
	slices.Sort(change.adding)
	slices.Sort(change.removing)
	change.replicas = append(slices.Clone(r.Replicas), change.removing...)
	s.add(change)
	return apiError{}
}

// cancel goes back to the replicas before the reassignment.
func (s *changes) cancel(t *image.Topic, p *image.Partition) apiError {
	if len(p.AddingReplicas)+len(p.RemovingReplicas) == 0 {
		return apiError{code: errcode.NoReassignmentInProgress} // without a message, as in Apache Kafka
	}
	change := s.of(t, p)
	change.allowUnclean()
	change.replicas, change.isr = except(p.Replicas, p.AddingReplicas), except(p.ISR, p.AddingReplicas)
	change.adding, change.removing = nil, nil
	if len(change.isr) == 0 {
		if len(change.replicas) == 0 {
			return refuse(errcode.InvalidReplicaAssignment, "Invalid replica assignment: addingReplicas contains all replicas.")
		}
		if change.election != anyReplica {
			return refuse(errcode.InvalidReplicaAssignment,
				"Unable to revert partition assignment for %s:%d because it would require an unclean leader election.", t.Name, p.ID)
		}
		change.isr = change.replicas[:1]
	}
	s.add(change)
	return apiError{}
}
