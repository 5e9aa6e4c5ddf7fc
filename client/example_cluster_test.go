package client_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// connected returns a client of a scripted cluster. end closes both.
func connected(brokers int, script wiretest.Script, opts ...client.Option) (ctx context.Context, peer *wiretest.Peer, c *client.Client, end func()) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	peer = wiretest.NewCluster(brokers, script)
	c, err := client.New(append([]client.Option{client.Cluster(peer)}, opts...)...)
	if err != nil {
		panic(err)
	}
	return ctx, peer, c, func() {
		c.Shutdown(ctx)
		peer.Close()
		cancel()
	}
}

// AwaitTopics waits for a missing topic until ctx is done, because the topic may be about to be created.
func ExampleClient_AwaitTopics() {
	ctx, peer, c, end := connected(2, nil)
	defer end()
	peer.SetTopic("orders", 0, 1, 2)

	top, err := c.AwaitTopics(ctx, "orders")
	fmt.Println(len(top.Topic("orders").Partitions), err)
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	_, err = c.AwaitTopics(short, "ordres")
	fmt.Println(errors.Is(err, client.ErrUnknownTopic), errors.Is(err, context.DeadlineExceeded))
	// Output:
	// 2 <nil>
	// true true
}

// A Topology is an immutable snapshot. Each metadata update makes a new one.
func ExampleClient_Topology() {
	ctx, peer, c, end := connected(2, nil)
	defer end()
	fmt.Println("before the first answer:", len(c.Topology().Brokers), "brokers")
	peer.SetTopic("orders", 7, 1, 2)
	c.AwaitTopics(ctx, "orders")
	top := c.Topology()
	leader, epoch, ok := top.Leader("orders", 1)
	fmt.Println(top.Brokers[leader].Addr(), "in epoch", epoch, ok)
	fmt.Println(top.TopicByID(top.Topic("orders").ID).Name)
	// Output:
	// before the first answer: 0 brokers
	// broker-2:9092 in epoch 7 true
	// orders
}

// Use BrokerName to name a broker in your own messages as the client's errors do.
func ExampleClient_BrokerName() {
	ctx, _, c, end := connected(2, nil)
	defer end()
	fmt.Println(c.BrokerName(2))
	c.AwaitTopics(ctx)
	fmt.Println(c.BrokerName(2))
	fmt.Println(c.BrokerName(-1))
	// Output:
	// broker 2
	// broker 2 (broker-2:9092)
	// seed broker-1:9092
}

// coordinatedBy2 says that broker 2 coordinates every group but "closed".
func coordinatedBy2(r *wiretest.Request) message.Response {
	switch req := r.Body.(type) {
	case *message.FindCoordinatorRequest:
		resp := new(message.FindCoordinatorResponse)
		for _, key := range req.CoordinatorKeys {
			c := message.Coordinator{Key: key, NodeId: 2, Host: "broker-2", Port: 9092}
			if key == "closed" {
				c = message.Coordinator{Key: key, NodeId: -1, ErrorCode: int16(errcode.GroupAuthorizationFailed)}
			}
			resp.Coordinators = append(resp.Coordinators, c)
		}
		return resp
	case *message.DescribeGroupsRequest, *message.DescribeClusterRequest, *message.ListOffsetsRequest:
		return r.Body.NewResponse()
	}
	return nil
}

// A target says which broker a request is for; the client finds that broker, and looks it up again after a change.
func ExampleTarget() {
	ctx, peer, c, end := connected(3, coordinatedBy2)
	defer end()
	peer.SetTopic("orders", 0, 3)
	for _, to := range []client.Target{
		client.Broker(1),
		client.Coordinator(client.GroupCoordinator, "billing").Within(time.Minute), // the broker may take that long
		client.LeaderOf("orders", 0),
	} {
		req := message.Request(message.NewDescribeClusterRequest())
		c.Request(ctx, to, req)
		requested := peer.Requests(req.Key())
		fmt.Printf("%v: broker %d\n", to, requested[len(requested)-1].Broker)
	}
	// Output:
	// broker 1: broker 1
	// the group coordinator of "billing": broker 2
	// the leader of orders-0: broker 3
}

// Coordinators finds many coordinators with one request, if the broker supports that.
func ExampleClient_Coordinators() {
	ctx, peer, c, end := connected(2, coordinatedBy2)
	defer end()
	nodes, errs, err := c.Coordinators(ctx, client.GroupCoordinator, "billing", "audit", "closed")
	fmt.Println(nodes["billing"].Addr(), nodes["audit"].Addr(), err)
	fmt.Println(errors.Is(errs["closed"], errcode.GroupAuthorizationFailed))
	fmt.Println(len(peer.Requests(wire.KeyFindCoordinator)))
	// Output:
	// broker-2:9092 broker-2:9092 <nil>
	// true
	// 1
}

// Retriable reports whether a retry may help.
func ExampleRetriable() {
	for _, err := range []error{errcode.NotLeaderOrFollower, syscall.ECONNREFUSED, errcode.TopicAuthorizationFailed, client.ErrAuth, context.Canceled} {
		fmt.Println(client.Retriable(err), err)
	}
	// Output:
	// true NOT_LEADER_OR_FOLLOWER (6): the broker is not the leader, or not a follower, of the partition
	// true connection refused
	// false TOPIC_AUTHORIZATION_FAILED (29): the principal may not do this with the topic
	// false login failed
	// false context canceled
}

// If the broker is too old for a request, the error has the versions that each side supports.
func ExampleVersionError() {
	ctx, peer, c, end := connected(1, serveCluster)
	defer end()
	peer.SetVersions(wire.KeyDescribeCluster, 0, 0)
	_, err := c.Request(ctx, client.AnyBroker().Versions(1, 2), message.NewDescribeClusterRequest())
	var v *client.VersionError
	fmt.Println(errors.As(err, &v), errors.Is(err, client.ErrUnsupportedVersion))
	fmt.Println(v)
	// Output:
	// true true
	// DescribeCluster is needed in version 1 to 2, the broker speaks 0 to 0
}

// Health reports the state of the client. It returns no later than when ctx is done.
func ExampleClient_Health() {
	_, peer, c, end := connected(3, nil)
	defer end()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	h := c.Health(ctx)
	fmt.Println(h.OK, h.Brokers, "brokers,", h.Connections > 0, h.Err)
	for id := range int32(3) {
		peer.Stop(id + 1)
	}
	down, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	h = c.Health(down)
	fmt.Println(h.OK, h.Err != nil)
	// Output:
	// true 3 brokers, true <nil>
	// false true
}

// Metrics returns a snapshot that you can export to your monitoring system.
func ExampleClient_Metrics() {
	ctx, _, c, end := connected(1, serveCluster)
	defer end()
	for range 3 {
		c.Request(ctx, client.AnyBroker(), message.NewDescribeClusterRequest())
	}
	m := c.Metrics()
	fmt.Println(m.Connections, "connection,", m.Dials, "dial,", m.RequestErrors, "errors")
	fmt.Println(m.Requests > 3, m.BytesOut > 0, m.BytesIn > 0) // Metadata and ApiVersions requests count too
	// Output:
	// 1 connection, 1 dial, 0 errors
	// true true true
}

// The cluster's operator can subscribe to your program's metrics, just as to the client's own.
func ExampleClient_RegisterMetric() {
	_, _, c, end := connected(1, serveCluster)
	defer end()
	var open atomic.Int64
	remove, err := c.RegisterMetric(client.PushedMetric{Name: "com.example.orders.open", Read: func() float64 { return float64(open.Load()) }})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer remove()
	_, err = c.RegisterMetric(client.PushedMetric{Name: "org.apache.kafka.open", Read: func() float64 { return 1 }})
	fmt.Println(err)
	// Output: kafka: metric "org.apache.kafka.open": names below org.apache.kafka are those of Kafka's clients; use a domain of your own
}

// connections is an observer that handles two kinds of event.
type connections struct {
	client.NopObserver
	up, down atomic.Int64
}

func (o *connections) Connected(e client.ConnectEvent) {
	if e.Err == nil {
		o.up.Add(1)
	}
}

func (o *connections) Disconnected(client.DisconnectEvent) { o.down.Add(1) }

// An observer embeds NopObserver. It can count events or pass them to a tracing library, but must not block.
func ExampleObserve() {
	var seen connections
	ctx, _, c, end := connected(2, serveCluster, client.Observe(&seen))
	c.Request(ctx, client.Broker(1), message.NewDescribeClusterRequest())
	c.Request(ctx, client.Broker(2), message.NewDescribeClusterRequest())
	end()
	fmt.Println(seen.up.Load() >= 2, seen.up.Load() == seen.down.Load())
	// Output: true true
}

// serveCluster handles DescribeCluster and leaves the rest to the peer.
func serveCluster(r *wiretest.Request) message.Response {
	if r.Key == wire.KeyDescribeCluster {
		return new(message.DescribeClusterResponse)
	}
	return nil
}
