package zoo

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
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
