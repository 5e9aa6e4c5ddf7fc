package producer_test

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// hasEachTopic returns a client whose peer has any topic, and accepts all records. The peer's own list of topics would
// take quadratic time.
func hasEachTopic(tb testing.TB) *client.Client {
	others := swallowing(0)
	return clientOf(tb, wiretest.New(func(req message.Request, version int16) message.Response {
		metadata, ok := req.(*message.MetadataRequest)
		if !ok {
			return others(req, version)
		}
		resp := message.NewMetadataResponse()
		resp.Brokers = []message.MetadataResponseBroker{{NodeId: 1, Host: "broker-1", Port: 9092}}
		for _, t := range metadata.Topics {
			resp.Topics = append(resp.Topics, message.MetadataResponseTopic{Name: t.Name, TopicId: wiretest.TopicID(*t.Name),
				Partitions: []message.MetadataResponsePartition{{LeaderId: 1}}})
		}
		return resp
	}))
}

func sendToEach(tb testing.TB, topics int) {
	cl := hasEachTopic(tb)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(tb, err)
	for i := range topics {
		_, err := p.Send(tb.Context(), producer.Record{Topic: fmt.Sprint("topic-", i)})
		require.NoError(tb, err)
	}
	require.NoError(tb, p.Close())
}

// Allocated bytes stand for the work: both a copy and an update of all topics allocate for each of them.
func TestTopicsThatComeOneByOneCostLinearWork(t *testing.T) {
	allocated := func(topics int) float64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		synctest.Test(t, func(t *testing.T) { sendToEach(t, topics) })
		runtime.ReadMemStats(&after)
		return float64(after.TotalAlloc - before.TotalAlloc)
	}
	few, many := allocated(100), allocated(1000)
	t.Logf("ten times the topics allocate %.1f times the bytes", many/few)
	require.Less(t, many, 15*few)
}

// BenchmarkTopicsOneByOne is a new producer that sends one record to each topic. The peer runs in the same process.
func BenchmarkTopicsOneByOne(b *testing.B) {
	for _, n := range []int{300, 3000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				sendToEach(b, n)
			}
		})
	}
}
