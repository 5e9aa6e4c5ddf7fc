package client_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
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
		c.Shutdown(ctx)
		peer.Close()
		cancel()
	}
}

// A topic that does not exist is waited for until ctx ends: it may be about to be made.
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

// Errors and logs name brokers as the client's own errors do.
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
