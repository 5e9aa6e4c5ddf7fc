//go:build explore

package baddays

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// newSession has a transactional id for each process, as the pods of a Deployment have.
func (p *process) newSession(ctx context.Context) (*txn.Session, error) {
	return txn.New(ctx, p.client, fmt.Sprint(group, "-", p.number))
}

// transformer adds the retry topics of a program to the options of its recipe.
type transformer struct {
	session *txn.Session
	retries []string
}

// Transform is that of the session.
func (t transformer) Transform(ctx context.Context, c *consumer.Consumer,
	handle func(context.Context, consumer.Record) ([]producer.Record, error), opts ...consumer.RunOption) error {
	for _, name := range t.retries {
		opts = append(opts, consumer.RetryTopic(name, time.Minute))
	}
	return t.session.Transform(ctx, c, handle, opts...)
}

// pricer is the function that the recipe of Session.Transform leaves to its reader.
type pricer func(ctx context.Context, order []byte) (invoice []byte, err error)

func (p *process) runTransform(ctx context.Context) error {
	s, err := p.newSession(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	invoice := func(ctx context.Context, order []byte) ([]byte, error) {
		return order, p.handle(ctx, consumer.Record{Value: order})
	}
	return p.transform(ctx, p.client, transformer{s, p.cell.program.retries}, invoice)
}

// runPipe gives the recipe a consumer like that of Session.Transform, as the manual says.
func (p *process) runPipe(ctx context.Context) error {
	s, err := p.newSession(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	c, err := p.newConsumer(p.client, consumer.Group(group), consumer.Topics(orders...), consumer.Use(p.callDatabase))
	if err != nil {
		return err
	}
	defer c.Close()
	return p.pipe(ctx, c, s)
}

// callDatabase is a middleware for the recipe of Pipe, whose handler calls no function of ours.
func (p *process) callDatabase(next consumer.Handler) consumer.Handler {
	return func(ctx context.Context, r consumer.Record) error {
		if err := p.handle(ctx, r); err != nil {
			return err
		}
		return next(ctx, r)
	}
}
