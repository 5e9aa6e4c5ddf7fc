package consumer_test

import (
	"context"
	"fmt"
	"sync"

	"github.com/ottla-kafka/ottla/consumer"
)

// pool processes the records of c with 50 workers, until ctx is done or a partition fails.
func pool(ctx context.Context, c *consumer.Consumer, handle consumer.Handler) error {
	var workers sync.WaitGroup
	defer workers.Wait() // before Close, which commits what they have accepted
	free := make(chan struct{}, 50)
	for d, err := range c.Deliveries(ctx) {
		if err != nil {
			return err
		}
		free <- struct{}{}
		workers.Go(func() {
			defer func() { <-free }()
			defer d.Release() // the record is delivered again, unless it was accepted
			if handle(ctx, d.Record) == nil {
				d.Accept()
			}
		})
	}
	return nil
}

func ExampleConsumer_Deliveries_pool() {
	ctx := context.Background()
	cl, end := broker(ctx)
	defer end()
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.UntilEnd())
	if err != nil {
		fmt.Println(err)
		return
	}
	defer c.Close()
	err = pool(ctx, c, func(_ context.Context, r consumer.Record) error {
		fmt.Printf("billed %s\n", r.Value)
		return nil
	})
	if err != nil {
		fmt.Println(err)
	}
	// Unordered output:
	// billed o1
	// billed o2
	// billed o3
}
