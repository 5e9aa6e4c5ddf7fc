package zoo

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// These services are correct. They leave goroutines, which the end of a real process would stop.

// hasACache has a janitor that cannot be stopped, as HashiCorp's expirable LRU does.
func (o ottla) hasACache(ctx context.Context) error {
	go func() {
		for range time.Tick(time.Minute) {
		}
	}()
	return o.sink(ctx)
}

// router leaves a goroutine if its start fails, as Watermill's router does.
func (o ottla) router(ctx context.Context) error {
	started := make(chan struct{})
	go func() { <-started }()

	connecting, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if _, err := o.cl.AwaitTopics(connecting, orders); err != nil {
		return err
	}
	close(started)
	return inGroup(ottla.sink)(ctx, o.process)
}

// franzNeverCloses leaves its client open. That would send heartbeats, and keep its partitions.
func franzNeverCloses(ctx context.Context, p *process) error {
	cl, err := kgo.NewClient(p.franzOptions(kgo.DisableAutoCommit())...)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		if records := cl.PollFetches(ctx).Records(); len(records) > 0 {
			if err := (franz{p, cl}).batches(ctx, records); err != nil {
				return err
			}
		}
	}
	return nil
}

// sharesAProducer cannot pass: its producer belongs to the first process.
func sharesAProducer(*testing.T) mainFunc {
	var once sync.Once
	var shared *producer.Producer
	return inGroup(func(o ottla, ctx context.Context) error {
		once.Do(func() {
			cl, _ := client.New(client.Cluster(o.k))
			shared, _ = producer.New(cl)
		})
		return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
			if _, err := shared.Send(ctx, invoiceFor(r)); err != nil {
				return consumer.Unavailable(err)
			}
			o.done(string(r.Value))
			return nil
		})
	})
}
