package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleAlterReplicaLogDirs starts moving logs to other log dirs and responds at once. DescribeLogDirs shows the
// progress.
func handleAlterReplicaLogDirs(b *Broker, r *request.Request) {
	resp := message.NewAlterReplicaLogDirsResponse()
	for _, d := range r.Body.(*message.AlterReplicaLogDirsRequest).Dirs {
		for _, t := range d.Topics {
			for _, index := range t.Partitions {
				addMoveResult(resp, t.Name, index, b.Replicas.MoveReplica(t.Name, index, d.Path))
			}
		}
	}
	r.Respond(resp)
}

func addMoveResult(resp *message.AlterReplicaLogDirsResponse, topic string, index int32, code errcode.Code) {
	t := request.Entry(&resp.Results, func(t message.AlterReplicaLogDirTopicResult) bool {
		return t.TopicName == topic
	}, message.AlterReplicaLogDirTopicResult{TopicName: topic})
	t.Partitions = append(t.Partitions,
		message.AlterReplicaLogDirPartitionResult{PartitionIndex: index, ErrorCode: int16(code)})
}
