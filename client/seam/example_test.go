package seam_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// connected is a client of a peer that stands for a cluster; end closes both.
func connected(brokers int, script wiretest.Script, opts ...client.Option) (ctx context.Context, peer *wiretest.Peer, c *client.Client, end func()) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	peer = wiretest.NewCluster(brokers, script)
	c, err := client.New(append([]client.Option{client.Cluster(peer)}, opts...)...)
	if err != nil {
		panic(err)
	}
	return ctx, peer, c, func() {
		c.Close()
		peer.Close()
		cancel()
	}
}

// Issue is one attempt that does not block.
func ExampleIssue() {
	cluster := wiretest.New(func(req message.Request, version int16) message.Response {
		if req.Key() == wire.KeyHeartbeat {
			return new(message.HeartbeatResponse)
		}
		return nil
	})
	defer cluster.Close()
	ctx := context.Background()
	c, _ := client.New(client.Cluster(cluster))
	defer c.Close()
	c.AwaitTopics(ctx) // no topics: only the brokers

	done := make(chan seam.Reply)
	seam.Issue(c, 1, seam.Group, &seam.Call{
		Key:    wire.KeyHeartbeat,
		Append: message.NewHeartbeatRequest().AppendTo,
		Done:   func(r seam.Reply) { go func() { done <- r }() },
	})
	r := <-done
	fmt.Println(r.Err, r.Written, len(r.Body) > 0)
	// Output: <nil> true true
}

// A budget bounds memory. Waiters are served in order, until their ctx ends.
func ExampleNewBudget() {
	b := seam.NewBudget(100)
	fmt.Println(b.TryAcquire(80), b.TryAcquire(30))
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
	defer cancel()
	fmt.Println(b.Acquire(ctx, 30))
	b.Release(80)
	fmt.Println(b.Acquire(context.Background(), 30))
	// Output:
	// true false
	// memory budget: 80 of 100 bytes are held, 30 more were wanted: context deadline exceeded
	// <nil>
}

// A role of one's own counts on the client's meter and shows in its metrics.
func ExampleMeterOf() {
	_, _, c, end := connected(1, nil)
	defer end()
	meter := seam.MeterOf(c)
	meter.FetchedRecords.Add(500)
	meter.FetchLatency.Add(12 * time.Millisecond)
	stop := meter.LagFrom(func() []seam.Lag { return []seam.Lag{{Topic: "orders", Partition: 3, Lag: 40, Group: "billing"}} })
	m := c.Metrics()
	fmt.Println(m.FetchedRecords, m.FetchLatency.Count, m.Lag)
	stop()
	fmt.Println(c.Metrics().Lag)
	// Output:
	// 500 1 [{orders 3 40 billing 0s 0 0s}]
	// []
}

// Events of a producer or consumer go to all observers and to the log.
func ExampleNote() {
	log := slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{Level: slog.LevelDebug,
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		}}))
	_, _, c, end := connected(1, nil, client.Logger(log))
	seam.Note(c, client.NoteEvent{Role: "consumer", Kind: "offset-reset", Topic: "orders", Partition: 3, Text: "from 17 to 40"})
	end()
	// Output: level=DEBUG msg="kafka: offset-reset" role=consumer topic=orders partition=3 text="from 17 to 40"
}

// A body with large parts is written from where they are: AppendVec instead of Append.
func ExampleVec() {
	var v seam.Vec
	v.B = wire.AppendInt32(v.B, 7)
	v.Ref(make([]byte, 100_000)) // stays where it is; belongs to the call until Done has run
	v.B = wire.AppendInt32(v.B, 8)
	fmt.Println(v.Len(), len(v.B))
	// Output: 100008 8
}

// A producer or consumer follows leaders by subscribing to topology changes.
func ExampleOnTopology() {
	ctx, peer, c, end := connected(2, nil)
	defer end()
	peer.SetTopic("orders", 0, 1)
	moved := make(chan int32, 1)
	stop := seam.OnTopology(c, func(top *client.Topology) { // from one goroutine; must not block
		if leader, epoch, ok := top.Leader("orders", 0); ok && epoch > 0 {
			select {
			case moved <- leader:
			default:
			}
		}
	})
	defer stop()
	c.AwaitTopics(ctx, "orders")
	peer.SetTopic("orders", 1, 2)
	c.RefreshMetadata() // after an error such as NOT_LEADER_OR_FOLLOWER
	fmt.Println("led by", <-moved)
	// Output: led by 2
}

// A failover moves many leaders. All hints of one response make one new topology.
func ExampleLearnLeaders() {
	ctx, peer, c, end := connected(2, nil)
	defer end()
	peer.SetTopic("orders", 4, 1, 1)
	top, _ := c.AwaitTopics(ctx, "orders")
	id := top.Topic("orders").ID
	seam.LearnLeaders(c, []seam.LeaderHint{
		{TopicID: id, Partition: 0, Leader: 2, Epoch: 5},
		{TopicID: id, Partition: 1, Leader: 2, Epoch: 6},
	}, nil)
	fmt.Println(c.Topology().Leader("orders", 0))
	fmt.Println(c.Topology().Leader("orders", 1))
	// Output:
	// 2 5 true
	// 2 6 true
}

// Producers and consumers add the topics they use, and remove them when they have done.
func ExampleAddTopics() {
	ctx, peer, c, end := connected(1, nil)
	defer end()
	peer.SetTopic("orders", 0, 1)
	seam.AddTopics(c, "orders", "later")
	c.AwaitTopics(ctx, "orders") // already tracked
	fmt.Println(c.Topology().Topic("orders") != nil)
	seam.RemoveTopics(c, "orders", "later")
	// Output: true
}
