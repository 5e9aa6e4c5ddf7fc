package controller

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// assignReplicas records which log dir holds each of a broker's replicas (KIP-858). So when a log dir fails, the
// controller knows which partitions have lost a replica.
func (c *Controller) assignReplicas(v View, r *message.AssignReplicasToDirsRequest) Result {
	resp := message.NewAssignReplicasToDirsResponse()
	if !v.Image.MetadataVersion().AssignedDirs() {
		resp.ErrorCode = int16(errcode.UnsupportedVersion)
		return Result{Response: resp}
	}
	if staleEpoch(v.Image, r.BrokerId, r.BrokerEpoch) {
		resp.ErrorCode = int16(errcode.StaleBrokerEpoch)
		return Result{Response: resp}
	}
	b := v.Image.Broker(r.BrokerId)
	s := c.changes(v.Image)
	type replica struct {
		topic     *image.Topic
		partition *image.Partition
	}
	var lost []replica // in log dirs that have failed
	for i := range r.Directories {
		d := &r.Directories[i]
		dirResult := message.AssignReplicasToDirsResponseDirectoryData{Id: d.Id}
		for j := range d.Topics {
			t := &d.Topics[j]
			topic := message.AssignReplicasToDirsResponseTopicData{TopicId: t.TopicId}
			for _, requested := range t.Partitions {
				p, code := replicaOf(v.Image, t.TopicId, requested.PartitionIndex, r.BrokerId)
				if code == errcode.None {
					held := replica{v.Image.TopicByID(t.TopicId), p}
					change := s.of(held.topic, held.partition)
					change.moved, change.movedTo = r.BrokerId, d.Id
					s.add(change)
					if !b.HasOnlineDir(d.Id) {
						lost = append(lost, held)
					}
				}
				topic.Partitions = append(topic.Partitions,
					message.AssignReplicasToDirsResponsePartitionData{PartitionIndex: requested.PartitionIndex, ErrorCode: int16(code)})
			}
			dirResult.Topics = append(dirResult.Topics, topic)
		}
		resp.Directories = append(resp.Directories, dirResult)
	}
	for _, held := range lost {
		s.reelectOne(held.topic, held.partition, departure(r.BrokerId))
	}
	return Result{Records: s.records, Response: resp, MaySplit: true}
}

func replicaOf(i *image.Image, topic wire.UUID, partition, broker int32) (*image.Partition, errcode.Code) {
	t := i.TopicByID(topic)
	switch p := t.Partition(partition); {
	case t == nil:
		return nil, errcode.UnknownTopicId
	case p == nil:
		return nil, errcode.UnknownTopicOrPartition
	case !p.HasReplica(broker):
		return nil, errcode.NotLeaderOrFollower
	default:
		return p, errcode.None
	}
}
