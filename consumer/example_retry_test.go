package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// threeOrders starts a broker in this process. Its topic orders has o1 and o2 in partition 0, and o3 in partition 1.
// end closes the client and the broker.
func threeOrders(ctx context.Context) (cl *client.Client, end func()) {
	k, err := fakebroker.New(fakebroker.Topic("orders", 2), fakebroker.Topic("orders-dead", 1))
	if err != nil {
		panic(err)
	}
	cl, err = client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	p, _ := producer.New(cl)
	for i, at := range []int32{0, 0, 1} {
		if _, err := p.Send(ctx, producer.Record{Topic: "orders", Value: fmt.Append(nil, "o", i+1)}.To(at)); err != nil {
			panic(err)
		}
	}
	p.Shutdown(ctx)
	return cl, func() { cl.Shutdown(ctx); k.Shutdown(ctx) }
}

// billing reads the three orders, and ends there.
func billing(cl *client.Client) *consumer.Consumer {
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.UntilEnd())
	if err != nil {
		panic(err)
	}
	return c
}

func ExampleConsumer_RunBatches() {
	ctx := context.Background()
	cl, end := threeOrders(ctx)
	defer end()
	c := billing(cl)
	defer c.Close()
	err := c.RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
		fmt.Println("writing", len(batch), "orders") // they are committed after this returns nil
		return nil
	}, consumer.BatchRecords(3), consumer.BatchWait(time.Minute))
	fmt.Println(err)
	// Output:
	// writing 3 orders
	// <nil>
}

func ExampleBatchErrors() {
	ctx := context.Background()
	cl, end := threeOrders(ctx)
	defer end()
	orders := consumer.NewTyped(billing(cl), consumer.String, consumer.String)
	defer orders.Close()
	err := orders.RunBatches(ctx, func(ctx context.Context, batch []consumer.TypedRecord[string, string]) error {
		failed := consumer.BatchErrors{}
		for i, r := range batch {
			if r.Value == "o2" && consumer.Attempt(ctx) == 1 {
				failed[i] = errors.New("the row is locked")
			}
		}
		fmt.Println(len(batch)-len(failed), "of", len(batch), "are written")
		return failed
	}, consumer.BatchRecords(3), consumer.BatchWait(time.Minute), consumer.RetryBackoff(time.Millisecond))
	fmt.Println(err)
	// Output:
	// 2 of 3 are written
	// 1 of 1 are written
	// <nil>
}

func ExampleBusy() {
	ctx := context.Background()
	cl, end := threeOrders(ctx)
	defer end()
	c := billing(cl)
	defer c.Close()
	calls := 0
	err := c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		calls++
		if calls == 2 {
			return consumer.Busy(errors.New("429 Too Many Requests"))
		}
		fmt.Println("call", calls, "is attempt", consumer.Attempt(ctx))
		return nil
	}, consumer.Concurrency(1))
	fmt.Println(err)
	// Output:
	// call 1 is attempt 1
	// call 3 is attempt 1
	// call 4 is attempt 1
	// <nil>
}

func ExampleRetryTopic() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	cl, end := threeOrders(ctx)
	defer end()
	if _, err := admin.New(cl).EnsureTopics(ctx, []admin.NewTopic{{Name: "billing-retry", Partitions: 1}}); err != nil {
		fmt.Println(err)
	}
	c, _ := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
	defer c.Close()
	c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		if string(r.Value) != "o2" {
			return nil
		}
		fmt.Println("attempt", consumer.Attempt(ctx), "of", r.TopicPartition(), "offset", r.Offset)
		if consumer.Attempt(ctx) == 1 {
			return errors.New("the customer is not known yet")
		}
		cancel()
		return nil
	}, consumer.RetryTopic("billing-retry", 10*time.Millisecond), consumer.DeadLetter("orders-dead"))
	// Output:
	// attempt 1 of orders-0 offset 1
	// attempt 2 of orders-0 offset 1
}

func ExampleUnavailable() {
	ctx := context.Background()
	cl, end := threeOrders(ctx)
	defer end()
	c := billing(cl)
	defer c.Close()
	calls := 0
	err := c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		if calls++; calls <= 5 {
			down := consumer.Unavailable(errors.New("503 Service Unavailable"))
			return consumer.RetryAfter(down, time.Millisecond) // the API's Retry-After, if it sends one
		}
		fmt.Println("done in attempt", consumer.Attempt(ctx))
		return nil
	}, consumer.Attempts(1), consumer.Concurrency(1))
	fmt.Println(err)
	// Output:
	// done in attempt 1
	// done in attempt 1
	// done in attempt 1
	// <nil>
}

func ExampleRedrive() {
	ctx := context.Background()
	cl, end := threeOrders(ctx)
	defer end()
	c := billing(cl)
	defer c.Close()
	c.Run(ctx, func(context.Context, consumer.Record) error {
		return consumer.Permanent(errors.New("a bug"))
	}, consumer.DeadLetter("orders-dead"))

	for range 2 { // after the bug is fixed
		result, err := consumer.Redrive(ctx, cl, "orders-dead")
		fmt.Println(result.Sent, err)
	}
	// Output:
	// map[orders:3] <nil>
	// map[] <nil>
}

func ExampleMux() {
	ctx := context.Background()
	cl, end := threeOrders(ctx)
	defer end()
	c := billing(cl)
	defer c.Close()

	mux := consumer.NewMux(c)
	consumer.Handle(mux, "orders", consumer.String, consumer.String,
		func(_ context.Context, r consumer.TypedRecord[string, string]) error {
			fmt.Println("billing", r.Value)
			return nil
		})
	fmt.Println(mux.Run(ctx))
	// Unordered output:
	// billing o1
	// billing o2
	// billing o3
	// <nil>
}
