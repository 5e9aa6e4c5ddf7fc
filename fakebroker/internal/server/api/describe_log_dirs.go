package api

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleDescribeLogDirs lists the log dirs with their disk space and their logs: all logs, or the requested ones. A log
// that is being moved appears in two log dirs. A failed log dir lists no logs.
func handleDescribeLogDirs(b *Broker, r *request.Request) {
	req := r.Body.(*message.DescribeLogDirsRequest)
	requested := func(p storage.TopicPartition) bool {
		return req.Topics == nil || slices.ContainsFunc(req.Topics, func(t message.DescribableLogDirTopic) bool {
			return t.Topic == p.Topic && slices.Contains(t.Partitions, p.Partition)
		})
	}
	resp := message.NewDescribeLogDirsResponse()
	for _, d := range b.Replicas.Storage().Describe() {
		result := message.DescribeLogDirsResult{LogDir: d.Path, TotalBytes: d.Total, UsableBytes: d.Usable,
			IsCordoned: d.Cordoned, Topics: []message.DescribeLogDirsTopic{}}
		if d.Err != nil {
			result.ErrorCode = int16(errcode.KafkaStorageError)
		}
		for _, l := range d.Logs {
			if requested(l.Partition) {
				appendLog(&result, l)
			}
		}
		resp.Results = append(resp.Results, result)
	}
	r.Respond(resp)
}

func appendLog(d *message.DescribeLogDirsResult, l storage.LogInfo) {
	t := request.Entry(&d.Topics, func(t message.DescribeLogDirsTopic) bool { return t.Name == l.Partition.Topic },
		message.DescribeLogDirsTopic{Name: l.Partition.Topic})
	t.Partitions = append(t.Partitions, message.DescribeLogDirsPartition{
		PartitionIndex: l.Partition.Partition, PartitionSize: l.Size, OffsetLag: l.OffsetLag, IsFutureKey: l.Future})
}
