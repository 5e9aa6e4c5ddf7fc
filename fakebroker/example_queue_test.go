package fakebroker_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// oneOrder is a cluster with a queue of one order, and a member that has just got it.
func oneOrder() (k *fakebroker.Cluster, c *consumer.Consumer, d consumer.Delivery, end func()) {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.Topic("orders", 1), fakebroker.Config("group.share.assignment.interval.ms", "0"),
		fakebroker.Config("errors.deadletterqueue.auto.create.topics.enable", "true"),
		fakebroker.GroupConfig("billing", "share.auto.offset.reset", "earliest"),
		fakebroker.GroupConfig("billing", "errors.deadletterqueue.topic.name", "dlq.billing"))
	if err != nil {
		panic(err)
	}
	cl, _ := client.New(client.Cluster(k))
	p, _ := producer.New(cl)
	if _, err := p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book")}); err != nil {
		panic(err)
	}
	c, _ = consumer.New(cl, consumer.ShareGroup("billing"), consumer.Topics("orders"))
	for d = range c.Deliveries(ctx) {
		break
	}
	return k, c, d, func() { cl.Close(); k.Close() }
}

func ExampleGroupConfig() {
	_, err := fakebroker.New(fakebroker.GroupConfig("billing", "share.auto.offset.reset", "first"))
	fmt.Println(errors.Is(err, errcode.InvalidConfig))
	// Output: true
}

func ExampleCluster_ShareGroup() {
	k, _, _, end := oneOrder()
	defer end()
	g, _ := k.ShareGroup(context.Background(), "billing")
	for _, r := range g.Partitions[0].Records {
		fmt.Println("offset", r.Offset, "is", r.State, "in delivery", r.Count)
	}
	// Output: offset 0 is acquired in delivery 1
}

func ExampleCluster_ExpireLocks() {
	ctx := context.Background()
	k, c, d, end := oneOrder()
	defer end()
	k.ExpireLocks(ctx, "billing")
	d.Accept() // too late
	fmt.Println(errors.Is(c.Confirm(ctx), consumer.ErrLost))
	// Output: true
}

func ExampleCluster_AwaitAccepted() {
	k, _, d, end := oneOrder()
	defer end()
	d.Accept()
	fmt.Println(k.AwaitAccepted(context.Background(), "billing", "orders"))
	// Output: <nil>
}

func ExampleCluster_DeadLetters() {
	ctx := context.Background()
	k, _, d, end := oneOrder()
	defer end()
	d.Reject()
	k.AwaitAccepted(ctx, "billing", "orders")
	letters, _ := k.DeadLetters(ctx, "billing")
	for _, l := range letters {
		fmt.Println(l.Topic, l.Offset, l.Reason)
	}
	// Output: orders 0 Offset rejected by client.
}
