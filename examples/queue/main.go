// Command queue shows ten workers that share one partition, and a poison pill: a job that kills each worker that begins
// it. All other jobs get done. The poison pill ends in the dead-letter topic. The program starts a broker itself:
//
//	go run ./examples/queue
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

const (
	jobs       = 200
	workers    = 10
	poisonPill = "job 77"
)

func main() {
	if err := run(context.Background(), os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, out io.Writer) error {
	// With a running cluster, use "ottla topics create" and "ottla groups config" for these settings.
	k, err := fakebroker.New(fakebroker.Topic("jobs", 1),
		fakebroker.TopicWith(fakebroker.TopicSpec{Name: "dlq.jobs", Partitions: 1, Configs: map[string]string{"errors.deadletterqueue.group.enable": "true"}}),
		fakebroker.GroupConfig("workers", "errors.deadletterqueue.topic.name", "dlq.jobs"),
		fakebroker.GroupConfig("workers", "errors.deadletterqueue.copy.record.enable", "true"))
	if err != nil {
		return err
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		return err
	}
	defer cl.Close()
	if err := send(ctx, cl); err != nil {
		return err
	}

	var crew sync.WaitGroup
	defer crew.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var done sync.Map
	for range workers {
		crew.Go(func() { // a supervisor: it starts its worker again, until ctx ends
			err := consumer.ErrClosed
			for errors.Is(err, consumer.ErrClosed) {
				err = work(ctx, cl, &done)
			}
			stop(err)
		})
	}
	if err := k.AwaitAccepted(ctx, "workers", "jobs"); err != nil {
		return err
	}
	n := 0
	for range done.Range {
		n++
	}
	fmt.Fprintf(out, "%d of %d jobs are done\n", n, jobs)
	letters, err := k.DeadLetters(ctx, "workers")
	for _, l := range letters {
		fmt.Fprintf(out, "%s is in dlq.jobs after %d deliveries\n", l.Value, l.Count)
	}
	return err
}

// work is the life of one worker.
func work(ctx context.Context, cl *client.Client, done *sync.Map) error {
	c, err := consumer.New(cl, consumer.ShareGroup("workers"), consumer.Topics("jobs"))
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		time.Sleep(20 * time.Millisecond) // the work
		if string(r.Value) == poisonPill {
			c.Abandon() // as if the process had crashed: nothing is acknowledged
			return ctx.Err()
		}
		done.Store(string(r.Value), true) // a job may come twice, so doing it again must do no harm
		return nil
	}, consumer.Concurrency(1))
}

func send(ctx context.Context, cl *client.Client) error {
	p, err := producer.New(cl)
	if err != nil {
		return err
	}
	for i := range jobs {
		if err := p.Submit(ctx, producer.Record{Topic: "jobs", Value: fmt.Append(nil, "job ", i)}, nil); err != nil {
			return err
		}
	}
	return p.Close()
}
