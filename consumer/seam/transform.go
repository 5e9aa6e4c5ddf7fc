package seam

import (
	"context"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
	"github.com/ottla-kafka/ottla/producer"
)

// transformer is the handler of txn.Session.Transform or of TransformBatches.
type transformer interface {
	func(context.Context, consumer.Record) ([]producer.Record, error) |
		func(context.Context, []consumer.Record) ([][]producer.Record, error)
}

// Transform is Run or RunBatches with a handler that returns records. Each commit is a transaction of the session, with
// the output of the records that it passes.
func Transform[H transformer](ctx context.Context, c *consumer.Consumer, session claims.Transactor, handle H,
	opts ...consumer.RunOption) error {
	return hooks.Of.Transform(ctx, c, session, handle, opts)
}
