package controller

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Election types of ElectLeaders.
const (
	electPreferred int8 = 0
	electUnclean   int8 = 1
)

// electLeaders runs preferred or unclean leader elections. Without a list of partitions it tries all, and omits those
// that need no election from the response.
func (c *Controller) electLeaders(v View, r *message.ElectLeadersRequest) Result {
	resp := message.NewElectLeadersResponse()
	if r.ElectionType != electPreferred && r.ElectionType != electUnclean {
		resp.ErrorCode = int16(errcode.InvalidRequest)
		return Result{Response: resp}
	}
	s := c.changes(v.Image)
	if r.TopicPartitions == nil {
		for _, name := range v.Image.TopicNames() {
			t := v.Image.Topic(name)
			all := message.ReplicaElectionResult{Topic: name}
			for _, p := range t.Partitions {
				if err := s.electOne(t, p, r.ElectionType); err.code != errcode.ElectionNotNeeded {
					all.PartitionResult = append(all.PartitionResult, electionResult(p.ID, err))
				}
			}
			resp.ReplicaElectionResults = append(resp.ReplicaElectionResults, all)
		}
	}
	for i := range r.TopicPartitions {
		requested := &r.TopicPartitions[i]
		named := message.ReplicaElectionResult{Topic: requested.Topic}
		t := v.Image.Topic(requested.Topic)
		for _, n := range requested.Partitions {
			var err apiError
			switch p := t.Partition(n); {
			case t == nil:
				err = refuse(errcode.UnknownTopicOrPartition, "No such topic as %s", requested.Topic)
			case p == nil:
				err = refuse(errcode.UnknownTopicOrPartition, "No such partition as %s-%d", requested.Topic, n)
			default:
				err = s.electOne(t, p, r.ElectionType)
			}
			named.PartitionResult = append(named.PartitionResult, electionResult(n, err))
		}
		resp.ReplicaElectionResults = append(resp.ReplicaElectionResults, named)
	}
	if len(s.records) > MaxBatchRecords {
		return Result{Response: &message.ElectLeadersResponse{ErrorCode: int16(errcode.PolicyViolation)}}
	}
	return Result{Records: s.records, Response: resp, MaySplit: true}
}

func electionResult(partition int32, err apiError) message.ElectLeadersResponsePartitionResult {
	return message.ElectLeadersResponsePartitionResult{PartitionId: partition, ErrorCode: int16(err.code), ErrorMessage: err.message}
}

func (s *changes) electOne(t *image.Topic, p *image.Partition, kind int8) apiError {
	hasPreferred := kind == electPreferred && p.Leader == p.Replicas[0]
	hasLeader := kind == electUnclean && p.Leader != image.NoLeader
	if hasPreferred || hasLeader {
		return refuse(errcode.ElectionNotNeeded, "Leader election not needed for topic partition.")
	}
	change := s.of(t, p)
	failed := refuse(errcode.PreferredLeaderNotAvailable, "The preferred leader was not available.")
	change.election = preferred
	if kind == electUnclean {
		change.election = anyReplica
		failed = refuse(errcode.EligibleLeadersNotAvailable, "Eligible topic partition leaders are not available.")
	}
	if s.add(change) == nil {
		return failed
	}
	return apiError{}
}

// electPreferred elects the preferred replica of each partition where it is in sync.
func (s *changes) electPreferred() {
	for _, t := range sortedTopics(s.image) {
		for _, p := range t.Partitions {
			if p != nil && len(s.records) < maxElections {
				s.electOne(t, p, electPreferred)
			}
		}
	}
}

// electUncleanly runs an unclean election for each leaderless partition whose topic allows it.
func (s *changes) electUncleanly() {
	for _, t := range s.image.TopicsOn(image.NoLeader) {
		for _, p := range t.Partitions {
			leaderless := p != nil && p.Leader == image.NoLeader
			if leaderless && s.of(t, p).uncleanAllowed && len(s.records) < maxElections {
				s.electOne(t, p, electUnclean)
			}
		}
	}
}
