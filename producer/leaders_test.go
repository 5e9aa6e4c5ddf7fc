package producer_test

import (
	"runtime"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// leaders are scripted brokers with the topic "t". Each takes records for the partitions that it leads, and keeps none.
type leaders struct {
	*logs
	now   atomic.Pointer[leadership]
	hints atomic.Bool // a refusal names the leader (KIP-951)
}

type leadership struct {
	epoch   int32
	brokers []int32 // by partition
}

func newLeaders(t *testing.T, brokers int) *leaders {
	l := &leaders{logs: &logs{t: t}}
	l.hints.Store(true)
	l.Peer = wiretest.NewCluster(brokers, func(r *wiretest.Request) message.Response {
		if req, ok := r.Body.(*message.ProduceRequest); ok {
			return l.produce(r, req)
		}
		return l.respond(r)
	})
	t.Cleanup(l.Close)
	return l
}

func (l *leaders) lead(epoch int32, brokers ...int32) {
	l.now.Store(&leadership{epoch, brokers})
	l.SetTopic("t", epoch, brokers...)
}

func (l *leaders) produce(r *wiretest.Request, req *message.ProduceRequest) message.Response {
	now, resp := l.now.Load(), message.NewProduceResponse()
	for _, td := range req.TopicData {
		tr := message.TopicProduceResponse{Name: td.Name, TopicId: td.TopicId}
		tr.PartitionResponses = slices.Grow(tr.PartitionResponses, len(td.PartitionData))
		for _, pd := range td.PartitionData {
			var pr message.PartitionProduceResponse
			pr.SetDefaults()
			switch pr.Index = pd.Index; {
			case int(pd.Index) >= len(now.brokers):
				pr.ErrorCode = int16(errcode.UnknownTopicOrPartition)
			case now.brokers[pd.Index] != r.Broker:
				pr.ErrorCode = int16(errcode.NotLeaderOrFollower)
				if r.Version >= 10 && l.hints.Load() {
					pr.CurrentLeader.LeaderId, pr.CurrentLeader.LeaderEpoch = now.brokers[pd.Index], now.epoch
				}
			}
			tr.PartitionResponses = append(tr.PartitionResponses, pr)
		}
		resp.Responses = append(resp.Responses, tr)
	}
	return resp
}

func TestFailoverAllocatesInProportionToPartitions(t *testing.T) {
	failover := func(partitions int) (bytes uint64) {
		synctest.Test(t, func(t *testing.T) {
			l := newLeaders(t, 2)
			l.lead(0, slices.Repeat([]int32{1}, partitions)...)
			p := l.producer(producer.BatchSize(256))
			sendToAll := func() {
				for i := range int32(partitions) {
					require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "t"}.To(i), func(_ producer.Ack, err error) {
						if err != nil {
							t.Error(err)
						}
					}))
				}
				require.NoError(t, p.Flush(t.Context()))
			}
			sendToAll()
			l.lead(1, slices.Repeat([]int32{2}, partitions)...)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			sendToAll()
			time.Sleep(time.Second) // the refresh of metadata counts in every run
			runtime.ReadMemStats(&after)
			bytes = after.TotalAlloc - before.TotalAlloc
		})
		return bytes
	}
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would empty pools
	few, many := failover(500), failover(4000)
	t.Logf("500 partitions: %d KiB; 4,000 partitions: %d KiB", few>>10, many>>10)
	require.LessOrEqual(t, many, 12*few)
}
