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
	name := func(t *message.ListOffsetsTopic) string { return t.Name }
	filterTopics(r, &req.Topics, acl.Describe, name, next,
		func(listed *message.ListOffsetsResponse, d message.ListOffsetsTopic) {
			t := message.ListOffsetsTopicResponse{Name: d.Name}
			for _, part := range d.Partitions {
				p := message.ListOffsetsPartitionResponse{}
				p.SetDefaults()
				p.PartitionIndex, p.ErrorCode = part.PartitionIndex, topicDenied
				t.Partitions = append(t.Partitions, p)
			}
			listed.Topics = append(listed.Topics, t)
		})
}

func authorizeDeleteRecords(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DeleteRecordsRequest)
	name := func(t *message.DeleteRecordsTopic) string { return t.Name }
	filterTopics(r, &req.Topics, acl.Delete, name, next,
		func(deleted *message.DeleteRecordsResponse, d message.DeleteRecordsTopic) {
			t := message.DeleteRecordsTopicResult{Name: d.Name}
			for _, p := range d.Partitions {
				t.Partitions = append(t.Partitions, message.DeleteRecordsPartitionResult{PartitionIndex: p.PartitionIndex,
					LowWatermark: -1, ErrorCode: topicDenied})
			}
			deleted.Topics = append(deleted.Topics, t)
		})
}

// authorizeOffsetForLeaderEpoch requires CLUSTER_ACTION, as followers have it, or else DESCRIBE on each topic.
func authorizeOffsetForLeaderEpoch(_ *checker, r *request.Request, next func()) {
	if r.MayInstead(acl.ClusterAction, acl.ClusterType, acl.ClusterName) {
		next()
		return
	}
	req := r.Body.(*message.OffsetForLeaderEpochRequest)
	name := func(t *message.OffsetForLeaderTopic) string { return t.Topic }
	filterTopics(r, &req.Topics, acl.Describe, name, next,
		func(ends *message.OffsetForLeaderEpochResponse, d message.OffsetForLeaderTopic) {
			t := message.OffsetForLeaderTopicResult{Topic: d.Topic}
			for _, part := range d.Partitions {
				p := message.OffsetForLeaderEpochResponseEpochEndOffset{}
				p.SetDefaults()
				p.Partition, p.ErrorCode = part.Partition, topicDenied
				t.Partitions = append(t.Partitions, p)
			}
			ends.Topics = append(ends.Topics, t)
		})
}

func authorizeDescribeProducers(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DescribeProducersRequest)
	name := func(t *message.DescribeProducersRequestTopicRequest) string { return t.Name }
	filterTopics(r, &req.Topics, acl.Read, name, next,
		func(described *message.DescribeProducersResponse, d message.DescribeProducersRequestTopicRequest) {
			t := message.TopicResponse{Name: d.Name}
			for _, index := range d.PartitionIndexes {
				t.Partitions = append(t.Partitions, message.PartitionResponse{PartitionIndex: index, ErrorCode: topicDenied,
					ErrorMessage: errresp.AuthorizationText(errcode.TopicAuthorizationFailed)})
			}
			described.Topics = append(described.Topics, t)
		})
}
