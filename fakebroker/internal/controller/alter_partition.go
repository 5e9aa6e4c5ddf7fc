package controller

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// alterPartition applies the ISR changes that leaders propose. A change can complete a reassignment, which can move the
// leadership away from the sender.
func (c *Controller) alterPartition(v View, r *message.AlterPartitionRequest) Result {
	resp := message.NewAlterPartitionResponse()
	if staleEpoch(v.Image, r.BrokerId, r.BrokerEpoch) {
		resp.ErrorCode = int16(errcode.StaleBrokerEpoch)
		return Result{Response: resp}
	}
	s := c.changes(v.Image)
	for i := range r.Topics {
		t := v.Image.TopicByID(r.Topics[i].TopicId)
		topicResult := message.AlterPartitionResponseTopicData{TopicId: r.Topics[i].TopicId}
		for j := range r.Topics[i].Partitions {
			requested := &r.Topics[i].Partitions[j]
			result := message.AlterPartitionResponsePartitionData{PartitionIndex: requested.PartitionIndex}
			if t == nil {
				result.ErrorCode = int16(errcode.UnknownTopicId)
			} else {
				s.alter(t, r.BrokerId, requested, &result)
			}
			topicResult.Partitions = append(topicResult.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topicResult)
	}
	return Result{Records: s.records, Response: resp, MaySplit: true}
}

func (s *changes) alter(t *image.Topic, leader int32, requested *message.AlterPartitionRequestPartitionData,
	result *message.AlterPartitionResponsePartitionData) {
	p := t.Partition(requested.PartitionIndex)
	isr := wantedISR(requested)
	if code := checkISR(s.image, p, leader, requested, isr); code != errcode.None {
		result.ErrorCode = int16(code)
		return
	}
	change := s.of(t, p)
	change.allowUnclean()
	change.isr, change.recovery = brokerIDs(isr), requested.LeaderRecoveryState
	if record := s.add(change); record != nil {
		p = p.Merge(record)
		if record.Leader != sameLeader && record.Leader != leader {
			result.ErrorCode = int16(errcode.NewLeaderElected)
			return
		}
	}
	result.LeaderId = p.Leader
	result.LeaderEpoch = p.LeaderEpoch
	result.PartitionEpoch = p.PartitionEpoch
	result.Isr, result.LeaderRecoveryState = p.ISR, p.LeaderRecoveryState
}

// wantedISR returns the proposed ISR with broker epochs. Version 2 has none, so they are anyEpoch.
func wantedISR(requested *message.AlterPartitionRequestPartitionData) []message.BrokerState {
	if len(requested.NewIsr) == 0 {
		return requested.NewIsrWithEpochs
	}
	isr := make([]message.BrokerState, len(requested.NewIsr))
	for n, id := range requested.NewIsr {
		isr[n] = message.BrokerState{BrokerId: id, BrokerEpoch: anyEpoch}
	}
	return isr
}

const anyEpoch int64 = -1

func brokerIDs(isr []message.BrokerState) []int32 {
	ids := make([]int32, len(isr))
	for n := range isr {
		ids[n] = isr[n].BrokerId
	}
	return ids
}

// checkISR validates a proposed ISR. The order of the checks matters: a higher epoch means that this controller is
// stale, and a lower one that the leader is.
func checkISR(i *image.Image, p *image.Partition, leader int32, requested *message.AlterPartitionRequestPartitionData, isr []message.BrokerState) errcode.Code {
	ids := brokerIDs(isr)
	switch {
	case p == nil:
		return errcode.UnknownTopicOrPartition
	case requested.LeaderEpoch > p.LeaderEpoch, requested.PartitionEpoch > p.PartitionEpoch:
		return errcode.NotController
	case requested.LeaderEpoch < p.LeaderEpoch:
		return errcode.FencedLeaderEpoch
	case leader != p.Leader:
		return errcode.InvalidRequest
	case requested.PartitionEpoch < p.PartitionEpoch:
		return errcode.InvalidUpdateVersion
	case !containsAll(p.Replicas, ids), hasDuplicates(ids), !slices.Contains(ids, leader):
		return errcode.InvalidRequest
	case requested.LeaderRecoveryState != recovered && requested.LeaderRecoveryState != recovering:
		return errcode.InvalidRequest
	case requested.LeaderRecoveryState == recovering && (len(ids) > 1 || p.LeaderRecoveryState == recovered):
		return errcode.InvalidRequest // a recovering leader is the only replica with its data
	case slices.ContainsFunc(isr, func(b message.BrokerState) bool { return !mayBeInSync(i, b) }):
		return errcode.IneligibleReplica
	}
	return errcode.None
}

func hasDuplicates[T comparable](ids []T) bool {
	for n, id := range ids {
		if slices.Contains(ids[:n], id) {
			return true
		}
	}
	return false
}

// mayBeInSync rejects a broker that is fenced or shutting down. It also rejects one that has restarted since the leader
// last saw it, because it may have lost records.
func mayBeInSync(i *image.Image, s message.BrokerState) bool {
	b := i.Broker(s.BrokerId)
	return b != nil && b.Active() && (s.BrokerEpoch == anyEpoch || s.BrokerEpoch == b.Epoch)
}
