package pauses

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// Ottla's ways to read in a group. The share group must start at the earliest offset.
var (
	Group   = Library{"Ottla", produce, member(func(name string) consumer.Option { return consumer.Group(name) }), nil}
	Classic = Library{"Ottla, classic", produce, member(classicGroup), nil}
	Share   = Library{"share group", produce, member(func(name string) consumer.Option { return consumer.ShareGroup(name) }), nil}
	Pipe    = Library{"Pipe", produce, pipe, readOutput}
	Stream  = Library{"stream", produce, copyStream, readOutput}
)

func classicGroup(name string) consumer.Option {
	return func(c *consumer.Config) {
		consumer.Group(name)(c)
		consumer.GroupProtocol("classic")(c)
	}
}

func (s *Service) connect() *client.Client {
	cl, err := client.New(client.Seeds(s.Seeds...), client.Dialer(s.Dial), client.Logger(nil))
	s.check(err)
	return cl
}

// run calls main with a new client. stop ends its ctx, waits for it, and closes the client.
func (s *Service) run(main func(context.Context, *client.Client) error) (stop func()) {
	cl := s.connect()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := main(ctx, cl); !errors.Is(err, context.Canceled) && !errors.Is(err, consumer.ErrClosed) {
			s.check(err)
		}
	})
	return func() {
		cancel()
		running.Wait()
		s.check(cl.Close())
	}
}

// consume calls read with a new consumer, and closes that when ctx ends, as the manual's graceful shutdown does.
func consume(ctx context.Context, cl *client.Client, read func(context.Context, *consumer.Consumer) error,
	opts ...consumer.Option) error {
	c, err := consumer.New(cl, opts...)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { c.Close() })
	return read(context.WithoutCancel(ctx), c)
}

func (s *Service) handleAll(ctx context.Context, c *consumer.Consumer) error {
	return c.Run(ctx, func(_ context.Context, r consumer.Record) error {
		s.Handle(r.Key)
		return nil
	}, consumer.DeadLettersPerMinute(10))
}

func produce(s *Service) (submit func(key []byte), stop func()) {
	cl := s.connect()
	p, err := producer.New(cl)
	s.check(err)
	submit = func(key []byte) {
		s.check(p.Submit(context.Background(), producer.Record{Topic: s.Name, Key: key, Value: key}, nil))
	}
	return submit, func() { s.check(cl.Close()) }
}

func member(group func(name string) consumer.Option) func(*Service) func() {
	return func(s *Service) func() {
		return s.run(func(ctx context.Context, cl *client.Client) error {
			return consume(ctx, cl, s.handleAll, group(s.Name), consumer.Topics(s.Name))
		})
	}
}

func readOutput(s *Service) func() {
	read := func(ctx context.Context, c *consumer.Consumer) error {
		for r, err := range c.Records(ctx) {
			if err != nil {
				return err
			}
			s.Handle(r.Key)
		}
		return nil
	}
	return s.run(func(ctx context.Context, cl *client.Client) error {
		return consume(ctx, cl, read, consumer.Topics(s.Output()), consumer.From(consumer.Earliest),
			consumer.Isolation(consumer.ReadCommitted))
	})
}

func pipe(s *Service) func() {
	forward := func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		return tx.Submit(ctx, producer.Record{Topic: s.Output(), Key: r.Key}, nil)
	}
	return s.run(func(ctx context.Context, cl *client.Client) error {
		session, err := txn.New(ctx, cl, rand.Text())
		if err != nil {
			return err
		}
		read := func(ctx context.Context, c *consumer.Consumer) error { return session.Pipe(ctx, c, forward) }
		return consume(ctx, cl, read, consumer.Group(s.Name), consumer.Topics(s.Name),
			consumer.Isolation(consumer.ReadCommitted))
	})
}

func copyStream(s *Service) func() {
	return s.run(func(ctx context.Context, cl *client.Client) error {
		app := stream.New(s.Name)
		stream.From[string, string](app, s.Name).To(s.Output())
		return app.Run(ctx, cl)
	})
}
