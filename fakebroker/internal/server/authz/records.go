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
	denied := keep(&req.Topics, func(t *message.ListOffsetsTopic) bool { return may(t.Name) })
	amend(r, func(listed *message.ListOffsetsResponse) {
		for _, d := range denied {
			t := message.ListOffsetsTopicResponse{Name: d.Name}
			for _, part := range d.Partitions {
				p := message.ListOffsetsPartitionResponse{}
				p.SetDefaults()
				p.PartitionIndex, p.ErrorCode = part.PartitionIndex, topicDenied
				t.Partitions = append(t.Partitions, p)
			}
			listed.Topics = append(listed.Topics, t)
		}
	})
	r.Continue(len(req.Topics), len(denied), next)
}

func authorizeDeleteRecords(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DeleteRecordsRequest)
	may := mayTopics(r, acl.Delete)
	denied := keep(&req.Topics, func(t *message.DeleteRecordsTopic) bool { return may(t.Name) })
	amend(r, func(deleted *message.DeleteRecordsResponse) {
		for _, d := range denied {
			t := message.DeleteRecordsTopicResult{Name: d.Name}
			for _, p := range d.Partitions {
				t.Partitions = append(t.Partitions, message.DeleteRecordsPartitionResult{PartitionIndex: p.PartitionIndex,
					LowWatermark: -1, ErrorCode: topicDenied})
			}
			deleted.Topics = append(deleted.Topics, t)
		}
	})
	r.Continue(len(req.Topics), len(denied), next)
}

// authorizeOffsetForLeaderEpoch requires CLUSTER_ACTION, as followers have it, or else DESCRIBE on each topic.
func authorizeOffsetForLeaderEpoch(_ *checker, r *request.Request, next func()) {
	if r.MayInstead(acl.ClusterAction, acl.ClusterType, acl.ClusterName) {
		next()
		return
	}
	req := r.Body.(*message.OffsetForLeaderEpochRequest)
	may := mayTopics(r, acl.Describe)
	denied := keep(&req.Topics, func(t *message.OffsetForLeaderTopic) bool { return may(t.Topic) })
	amend(r, func(ends *message.OffsetForLeaderEpochResponse) {
		for _, d := range denied {
			t := message.OffsetForLeaderTopicResult{Topic: d.Topic}
			for _, part := range d.Partitions {
				p := message.OffsetForLeaderEpochResponseEpochEndOffset{}
				p.SetDefaults()
				p.Partition, p.ErrorCode = part.Partition, topicDenied
				t.Partitions = append(t.Partitions, p)
			}
			ends.Topics = append(ends.Topics, t)
		}
	})
	r.Continue(len(req.Topics), len(denied), next)
}

func authorizeDescribeProducers(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DescribeProducersRequest)
	may := mayTopics(r, acl.Read)
	denied := keep(&req.Topics, func(t *message.DescribeProducersRequestTopicRequest) bool {
		return may(t.Name)
	})
	amend(r, func(described *message.DescribeProducersResponse) {
		for _, d := range denied {
			t := message.TopicResponse{Name: d.Name}
			for _, index := range d.PartitionIndexes {
				t.Partitions = append(t.Partitions, message.PartitionResponse{PartitionIndex: index, ErrorCode: topicDenied,
					ErrorMessage: errresp.AuthorizationText(errcode.TopicAuthorizationFailed)})
			}
			described.Topics = append(described.Topics, t)
		}
	})
	r.Continue(len(req.Topics), len(denied), next)
}
