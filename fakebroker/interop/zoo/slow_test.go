package zoo

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
)

// These services are correct. They are slow, or wait on purpose.

// slow takes 600 ms for each record, one at a time.
func (o ottla) slow(ctx context.Context) error {
	return o.each(ctx, func(r consumer.Record) error {
		if !sleep(ctx, 580*time.Millisecond) {
			return ctx.Err()
		}
		return o.write(ctx, string(r.Value))
	})
}

// delays has the recipe "Delay a record" of client/docs/recipes.md.
func (o ottla) delays(ctx context.Context) error {
	topics := []admin.NewTopic{{Name: "billing-delayed"}, {Name: "billing-retry-1m"}, {Name: "billing-dead"}}
	if _, err := admin.New(o.cl).EnsureTopics(ctx, topics); err != nil {
		return err
	}
	c, handle := o.c, o.store

	return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		if wait := time.Until(r.Timestamp.Add(10 * time.Minute)); wait > 0 {
			return consumer.RetryAfter(errors.New("not due yet"), wait)
		}
		return handle(ctx, r)
	}, consumer.RetryTopic("billing-delayed", 9*time.Minute), consumer.RetryTopic("billing-retry-1m", time.Minute),
		consumer.DeadLetter("billing-dead"))
}

func (o ottla) longBatches(ctx context.Context) error {
	return o.c.RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error { return o.store(ctx, batch...) },
		consumer.BatchWait(10*time.Minute))
}
