package authz

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

const topicDenied = int16(errcode.TopicAuthorizationFailed)

func authorizeListOffsets(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.ListOffsetsRequest)
	may := mayTopics(r, acl.Describe)
	allowed, denied := request.Split(req.Topics, func(t *message.ListOffsetsTopic) bool { return may(t.Name) })
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		listed := resp.(*message.ListOffsetsResponse)
		for i := range denied {
			t := message.ListOffsetsTopicResponse{Name: denied[i].Name}
			for j := range denied[i].Partitions {
				p := message.ListOffsetsPartitionResponse{}
				p.SetDefaults()
				p.PartitionIndex, p.ErrorCode = denied[i].Partitions[j].PartitionIndex, topicDenied
				t.Partitions = append(t.Partitions, p)
			}
			listed.Topics = append(listed.Topics, t)
		}
	})
	r.Continue(len(allowed), len(denied), next)
}

func authorizeDeleteRecords(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DeleteRecordsRequest)
	may := mayTopics(r, acl.Delete)
	allowed, denied := request.Split(req.Topics, func(t *message.DeleteRecordsTopic) bool { return may(t.Name) })
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		deleted := resp.(*message.DeleteRecordsResponse)
		for i := range denied {
			t := message.DeleteRecordsTopicResult{Name: denied[i].Name}
			for j := range denied[i].Partitions {
				t.Partitions = append(t.Partitions, message.DeleteRecordsPartitionResult{PartitionIndex: denied[i].Partitions[j].PartitionIndex,
					LowWatermark: -1, ErrorCode: topicDenied})
			}
			deleted.Topics = append(deleted.Topics, t)
		}
	})
	r.Continue(len(allowed), len(denied), next)
}

// authorizeOffsetForLeaderEpoch requires CLUSTER_ACTION, as followers have it, or else DESCRIBE on each topic.
func authorizeOffsetForLeaderEpoch(_ *checker, r *request.Request, next func()) {
	if r.MayInstead(acl.ClusterAction, acl.ClusterType, acl.ClusterName) {
		next()
		return
	}
	req := r.Body.(*message.OffsetForLeaderEpochRequest)
	may := mayTopics(r, acl.Describe)
	allowed, denied := request.Split(req.Topics, func(t *message.OffsetForLeaderTopic) bool { return may(t.Topic) })
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		ends := resp.(*message.OffsetForLeaderEpochResponse)
		for i := range denied {
			t := message.OffsetForLeaderTopicResult{Topic: denied[i].Topic}
			for j := range denied[i].Partitions {
				p := message.OffsetForLeaderEpochResponseEpochEndOffset{}
				p.SetDefaults()
				p.Partition, p.ErrorCode = denied[i].Partitions[j].Partition, topicDenied
				t.Partitions = append(t.Partitions, p)
			}
			ends.Topics = append(ends.Topics, t)
		}
	})
	r.Continue(len(allowed), len(denied), next)
}

func authorizeDescribeProducers(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DescribeProducersRequest)
	may := mayTopics(r, acl.Read)
	allowed, denied := request.Split(req.Topics, func(t *message.DescribeProducersRequestTopicRequest) bool {
		return may(t.Name)
	})
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		described := resp.(*message.DescribeProducersResponse)
		for i := range denied {
			t := message.TopicResponse{Name: denied[i].Name}
			for _, index := range denied[i].PartitionIndexes {
				t.Partitions = append(t.Partitions, message.PartitionResponse{PartitionIndex: index, ErrorCode: topicDenied,
					ErrorMessage: errresp.AuthorizationText(errcode.TopicAuthorizationFailed)})
			}
			described.Topics = append(described.Topics, t)
		}
	})
	r.Continue(len(allowed), len(denied), next)
}
