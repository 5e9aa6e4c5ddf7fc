package consumer_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// queue starts a broker in this process with the jobs "mend", "paint" and "burn" in a topic.
func queue(ctx context.Context) (cl *client.Client, end func()) {
	k, err := fakebroker.New(fakebroker.Topic("jobs", 1), fakebroker.Config("group.share.assignment.interval.ms", "0"))
	if err != nil {
		panic(err)
	}
	cl, err = client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	p, _ := producer.New(cl)
	for _, job := range []string{"mend", "paint", "burn"} {
		if _, err := p.Send(ctx, producer.Record{Topic: "jobs", Value: []byte(job)}); err != nil {
			panic(err)
		}
	}
	p.Shutdown(ctx)
	return cl, func() { cl.Shutdown(ctx); k.Shutdown(ctx) }
}

func ExampleShareGroup() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	cl, end := queue(ctx)
	defer end()
	c, err := consumer.New(cl, consumer.ShareGroup("workshop"), consumer.Topics("jobs"))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer c.Close()
	tired := true
	err = c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		job := string(r.Value)
		if job == "burn" && tired {
			tired = false
			fmt.Println("later:", job)
			return errors.New("tired") // it is delivered again
		}
		fmt.Println("done:", job)
		if job == "burn" {
			stop()
		}
		return nil
	}, consumer.DeadLetter("jobs-dead"), consumer.Concurrency(1))
	fmt.Println(errors.Is(err, context.Canceled))
	// Output:
	// done: mend
	// done: paint
	// later: burn
	// done: burn
	// true
}

func ExampleConsumer_Confirm() {
	ctx := context.Background()
	cl, end := queue(ctx)
	defer end()
	c, _ := consumer.New(cl, consumer.ShareGroup("workshop"), consumer.Topics("jobs"))
	defer c.Close()
	for d := range c.Deliveries(ctx) {
		d.Accept()
		fmt.Println(c.Confirm(ctx)) // nil: the record is not delivered again
		d.Reject()
		fmt.Println(c.Confirm(ctx))
		break
	}
	// Output:
	// <nil>
	// reject of jobs-0 offset 0 was not confirmed: the delivery is already acknowledged, and only the first acknowledgement counts
}

func ExampleConsumer_Deliveries() {
	ctx := context.Background()
	cl, end := queue(ctx)
	defer end()
	c, err := consumer.New(cl, consumer.ShareGroup("workshop"), consumer.Topics("jobs"))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer c.Close()
	for d, err := range c.Deliveries(ctx) {
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Printf("%s, delivery %d\n", d.Value, d.Count)
		switch {
		case string(d.Value) != "burn":
			d.Accept()
		case d.Count < 3:
			d.Release() // it is delivered again
		default:
			d.Reject() // never delivered again; it goes to the group's dead-letter topic, if it has one
			return
		}
	}
	// Output:
	// mend, delivery 1
	// paint, delivery 1
	// burn, delivery 1
	// burn, delivery 2
	// burn, delivery 3
}
