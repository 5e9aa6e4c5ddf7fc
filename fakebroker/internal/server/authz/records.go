package authz

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

const topicRefused = int16(errcode.TopicAuthorizationFailed)

func gateListOffsets(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.ListOffsetsRequest)
	may := mayTopics(r, acl.Describe)
	allowed, refused := request.Split(req.Topics, func(t *message.ListOffsetsTopic) bool { return may(t.Name) })
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		listed := resp.(*message.ListOffsetsResponse)
		for i := range refused {
			t := message.ListOffsetsTopicResponse{Name: refused[i].Name}
			for j := range refused[i].Partitions {
				p := message.ListOffsetsPartitionResponse{}
				p.SetDefaults()
				p.PartitionIndex, p.ErrorCode = refused[i].Partitions[j].PartitionIndex, topicRefused
				t.Partitions = append(t.Partitions, p)
			}
			listed.Topics = append(listed.Topics, t)
		}
	})
	r.Continue(len(allowed), len(refused), next)
}

func gateDeleteRecords(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DeleteRecordsRequest)
	may := mayTopics(r, acl.Delete)
	allowed, refused := request.Split(req.Topics, func(t *message.DeleteRecordsTopic) bool { return may(t.Name) })
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		deleted := resp.(*message.DeleteRecordsResponse)
		for i := range refused {
			t := message.DeleteRecordsTopicResult{Name: refused[i].Name}
			for j := range refused[i].Partitions {
				t.Partitions = append(t.Partitions, message.DeleteRecordsPartitionResult{PartitionIndex: refused[i].Partitions[j].PartitionIndex,
					LowWatermark: -1, ErrorCode: topicRefused})
			}
			deleted.Topics = append(deleted.Topics, t)
		}
	})
	r.Continue(len(allowed), len(refused), next)
}

// gateOffsetForLeaderEpoch: followers ask it with the permission of a broker.
func gateOffsetForLeaderEpoch(_ *checker, r *request.Request, next func()) {
	if r.MayInstead(acl.ClusterAction, acl.ClusterType, acl.ClusterName) {
		next()
		return
	}
	req := r.Body.(*message.OffsetForLeaderEpochRequest)
	may := mayTopics(r, acl.Describe)
	allowed, refused := request.Split(req.Topics, func(t *message.OffsetForLeaderTopic) bool { return may(t.Topic) })
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		answered := resp.(*message.OffsetForLeaderEpochResponse)
		for i := range refused {
			t := message.OffsetForLeaderTopicResult{Topic: refused[i].Topic}
			for j := range refused[i].Partitions {
				p := message.OffsetForLeaderEpochResponseEpochEndOffset{}
				p.SetDefaults()
				p.Partition, p.ErrorCode = refused[i].Partitions[j].Partition, topicRefused
				t.Partitions = append(t.Partitions, p)
			}
			answered.Topics = append(answered.Topics, t)
		}
	})
	r.Continue(len(allowed), len(refused), next)
}

func gateDescribeProducers(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DescribeProducersRequest)
	may := mayTopics(r, acl.Read)
	allowed, refused := request.Split(req.Topics, func(t *message.DescribeProducersRequestTopicRequest) bool { return may(t.Name) })
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		described := resp.(*message.DescribeProducersResponse)
		for i := range refused {
			t := message.TopicResponse{Name: refused[i].Name}
			for _, index := range refused[i].PartitionIndexes {
				t.Partitions = append(t.Partitions, message.PartitionResponse{PartitionIndex: index, ErrorCode: topicRefused,
					ErrorMessage: errresp.AuthorizationText(errcode.TopicAuthorizationFailed)})
			}
			described.Topics = append(described.Topics, t)
		}
	})
	r.Continue(len(allowed), len(refused), next)
}
