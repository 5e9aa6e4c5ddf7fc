package client_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Health serves a readiness probe. It returns when ctx ends at the latest.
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

// Metrics is a snapshot for whatever scrapes the program.
func ExampleClient_Metrics() {
	ctx, _, c, end := connected(1, serveCluster)
	defer end()
	for range 3 {
		c.Request(ctx, client.AnyBroker(), message.NewDescribeClusterRequest())
	}
	m := c.Metrics()
	fmt.Println(m.Connections, "connection,", m.Dials, "dial,", m.RequestErrors, "errors")
	fmt.Println(m.Requests > 3, m.BytesOut > 0, m.BytesIn > 0) // metadata and the hello on the connection count too
	// Output:
	// 1 connection, 1 dial, 0 errors
	// true true true
}

// The cluster's operator can subscribe to a metric of the program, as to those of the client.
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

// connections is an observer that is interested in two of its events.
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

// An observer embeds NopObserver and counts, or hands on to a tracing library; it must not block.
func ExampleObserve() {
	var seen connections
	ctx, _, c, end := connected(2, serveCluster, client.Observe(&seen))
	c.Request(ctx, client.Broker(1), message.NewDescribeClusterRequest())
	c.Request(ctx, client.Broker(2), message.NewDescribeClusterRequest())
	end()
	fmt.Println(seen.up.Load() >= 2, seen.up.Load() == seen.down.Load())
	// Output: true true
}
