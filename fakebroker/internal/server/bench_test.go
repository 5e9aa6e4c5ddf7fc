package server

import (
	"fmt"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// produceToAll creates a topic, and returns a request with a small batch for each of its partitions.
func produceToAll(a *admin, name string, partitions int32) *message.ProduceRequest {
	a.create(name, partitions)
	r := record.NewBuilder(nil)
	r.Append(1700000000000, []byte("key-1234"), make([]byte, 100), nil)
	batch := slices.Clone(r.Seal(record.NoProducer()))
	req := message.NewProduceRequest()
	req.Acks, req.TimeoutMs = -1, 30_000
	topic := message.TopicProduceData{Name: name}
	for i := range partitions {
		topic.PartitionData = append(topic.PartitionData, message.PartitionProduceData{Index: i, Records: batch})
	}
	req.TopicData = []message.TopicProduceData{topic}
	return req
}

// The allocations that are left belong to the request and to the growth of the logs.
func TestAProduceAllocatesLittleForEachPartition(t *testing.T) {
	if info, _ := debug.ReadBuildInfo(); slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("a build with the race detector allocates more")
	}
	const partitions = 200
	a := startAdmin(t, nil)
	req := produceToAll(a, "wide", partitions)
	allocs := testing.AllocsPerRun(100, func() {
		require.Zero(t, send[*message.ProduceResponse](a, 12, req).Responses[0].PartitionResponses[0].ErrorCode)
	})
	require.Less(t, allocs/partitions, 0.5)
}

func TestAWideProduceGetsItsResultsInTheOrderOfTheRequest(t *testing.T) {
	a := startAdmin(t, nil)
	req := produceToAll(a, "wide", 100)
	all := req.TopicData[0].PartitionData
	req.TopicData[0].PartitionData = all[:30]
	send[*message.ProduceResponse](a, 12, req)

	slices.Reverse(all)
	all[10].Index, all[20].Index = -1, 100
	req.TopicData[0].PartitionData = all
	results := send[*message.ProduceResponse](a, 12, req).Responses[0].PartitionResponses
	require.Len(t, results, len(all))
	for i, got := range results {
		code, offset := errcode.None, int64(0)
		if i == 10 || i == 20 {
			code, offset = errcode.UnknownTopicOrPartition, -1
		} else if all[i].Index < 30 {
			offset = 1
		}
		require.Equal(t, all[i].Index, got.Index)
		require.Equal(t, code, errcode.Code(got.ErrorCode))
		require.Equal(t, offset, got.BaseOffset)
	}
}

// BenchmarkProduceToAThousandPartitions is what keyed records over a wide topic cost: a request has a small batch for each
// partition.
func BenchmarkProduceToAThousandPartitions(b *testing.B) {
	a := startAdmin(b, nil)
	const partitions = 1000
	req := produceToAll(a, "wide", partitions)
	b.ReportAllocs()
	for b.Loop() {
		resp := send[*message.ProduceResponse](a, 12, req)
		require.Zero(b, resp.Responses[0].PartitionResponses[0].ErrorCode)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/partitions, "ns/batch")
}

// BenchmarkFirstBatchOfAThousandPartitions is what a partition costs when it is written to for the first time: its files.
func BenchmarkFirstBatchOfAThousandPartitions(b *testing.B) {
	a := startAdmin(b, nil)
	const partitions = 1000
	n := 0
	for b.Loop() {
		b.StopTimer()
		n++
		req := produceToAll(a, fmt.Sprint("wide-", n), partitions)
		b.StartTimer()
		resp := send[*message.ProduceResponse](a, 12, req)
		require.Zero(b, resp.Responses[0].PartitionResponses[0].ErrorCode)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/partitions, "ns/batch")
}
