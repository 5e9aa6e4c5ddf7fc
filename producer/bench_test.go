package producer_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// swallow is a peer that acknowledges everything after a delay, and keeps nothing.
func swallow(b testing.TB, partitions int, delay time.Duration) *client.Client {
	peer := wiretest.New(swallowing(delay))
	leaders := make([]int32, partitions)
	for i := range leaders {
		leaders[i] = 1
	}
	peer.SetTopic("orders", 0, leaders...)
	return clientOf(b, peer)
}

// swallowing is the script of a peer that accepts all records.
func swallowing(delay time.Duration) func(message.Request, int16) message.Response {
	var offset atomic.Int64
	return func(req message.Request, _ int16) message.Response {
		switch r := req.(type) {
		case *message.InitProducerIdRequest:
			resp := message.NewInitProducerIdResponse()
			resp.ProducerId = 1
			return resp
		case *message.ProduceRequest:
			time.Sleep(delay)
			resp := message.NewProduceResponse()
			for _, td := range r.TopicData {
				tr := message.TopicProduceResponse{Name: td.Name, TopicId: td.TopicId}
				for _, pd := range td.PartitionData {
					pr := message.PartitionProduceResponse{Index: pd.Index, BaseOffset: offset.Add(1), LogAppendTimeMs: -1}
					pr.CurrentLeader.LeaderId = -1
					tr.PartitionResponses = append(tr.PartitionResponses, pr)
				}
				resp.Responses = append(resp.Responses, tr)
			}
			return resp
		}
		return nil
	}
}

func clientOf(b testing.TB, peer *wiretest.Peer) *client.Client {
	cl, err := client.New(client.Cluster(peer))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		cl.Shutdown(context.Background())
		peer.Close()
	})
	return cl
}

// BenchmarkSubmit is one record of 100 bytes from Submit to its callback; the peer runs in the same process.
func BenchmarkSubmit(b *testing.B) {
	cl := swallow(b, 6, 0)
	p, err := producer.New(cl, producer.BatchSize(256<<10))
	if err != nil {
		b.Fatal(err)
	}
	ctx := context.Background()
	if err := p.Warm(ctx, "orders"); err != nil {
		b.Fatal(err)
	}
	value := make([]byte, 100)
	done := func(_ producer.Ack, err error) {
		if err != nil {
			b.Error(err)
		}
	}
	b.ReportAllocs()
	b.SetBytes(100)
	for b.Loop() {
		if err := p.Submit(ctx, producer.Record{Topic: "orders", Value: value}, done); err != nil {
			b.Fatal(err)
		}
	}
	if err := p.Shutdown(ctx); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkSend is one waiting Send after the other.
func BenchmarkSend(b *testing.B) {
	cl := swallow(b, 6, 0)
	p, err := producer.New(cl)
	if err != nil {
		b.Fatal(err)
	}
	ctx := context.Background()
	value := make([]byte, 100)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := p.Send(ctx, producer.Record{Topic: "orders", Value: value}); err != nil {
			b.Fatal(err)
		}
	}
	if err := p.Shutdown(ctx); err != nil {
		b.Fatal(err)
	}
}
