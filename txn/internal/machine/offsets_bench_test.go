package machine

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// BenchmarkOffsetsResponse matches a TxnOffsetCommit response with its offsets. The time must grow linearly.
func BenchmarkOffsetsResponse(b *testing.B) {
	for _, n := range []int32{1000, 10_000} {
		var offsets []PartitionOffset
		topic := message.TxnOffsetCommitResponseTopic{Name: "orders"}
		for p := range n {
			offsets = append(offsets, PartitionOffset{TopicPartition: client.TopicPartition{Topic: "orders", Partition: p}})
			topic.Partitions = append(topic.Partitions, message.TxnOffsetCommitResponsePartition{PartitionIndex: p})
		}
		resp := &message.TxnOffsetCommitResponse{Topics: []message.TxnOffsetCommitResponseTopic{topic}}
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			job := &OffsetJob{}
			for b.Loop() {
				job.Offsets = append(job.Offsets, offsets...)
				New(Config{}).onOffsetsResponse(time.Unix(0, 0), &Answered{Request: &Request{job: job}}, resp)
				require.Empty(b, job.Offsets)
			}
		})
	}
}
