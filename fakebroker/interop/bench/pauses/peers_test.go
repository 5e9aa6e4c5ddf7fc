package pauses

import (
	"context"
	"sync"

	"github.com/IBM/sarama"
	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/pauses"
)

// loop calls step until stop is called.
func loop(step func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			step(ctx)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

var franz = pauses.Library{Name: "franz-go", Producer: franzProducer, Member: franzMember}

func franzProducer(s *pauses.Service) (func([]byte), func()) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.Seeds...))
	assert.NoError(s.T, err)
	submit := func(key []byte) {
		cl.Produce(context.Background(), &kgo.Record{Topic: s.Name, Key: key, Value: key}, nil)
	}
	return submit, cl.Close
}

func franzMember(s *pauses.Service) func() {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.Seeds...), kgo.ConsumerGroup(s.Name), kgo.ConsumeTopics(s.Name))
	assert.NoError(s.T, err)
	stop := loop(func(ctx context.Context) {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { s.Handle(r.Key) })
	})
	return func() {
		stop()
		assert.NoError(s.T, cl.CommitUncommittedOffsets(context.Background()))
		cl.Close()
	}
}

var saramaLibrary = pauses.Library{Name: "sarama", Producer: saramaProducer, Member: saramaMember}

func saramaConfig() *sarama.Config {
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	return c
}

// saramaProducer queues the records itself, so that a producer that blocks does not slow the traffic down.
func saramaProducer(s *pauses.Service) (func([]byte), func()) {
	p, err := sarama.NewAsyncProducer(s.Seeds, saramaConfig())
	assert.NoError(s.T, err)
	go func() { // ends with Close; the records count as missing
		for range p.Errors() {
		}
	}()

	queue := make(chan sarama.ByteEncoder, 100_000)
	var feeding sync.WaitGroup
	feeding.Go(func() {
		for key := range queue {
			p.Input() <- &sarama.ProducerMessage{Topic: s.Name, Key: key, Value: key}
		}
	})
	return func(key []byte) { queue <- key }, func() {
		close(queue)
		feeding.Wait()
		p.AsyncClose()
	}
}

type saramaHandler struct{ *pauses.Service }

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case m, open := <-claim.Messages():
			if !open {
				return nil
			}
			h.Handle(m.Key)
			session.MarkMessage(m, "")
		case <-session.Context().Done():
			return nil
		}
	}
}

func saramaMember(s *pauses.Service) func() {
	g, err := sarama.NewConsumerGroup(s.Seeds, s.Name, saramaConfig())
	assert.NoError(s.T, err)
	stop := loop(func(ctx context.Context) { _ = g.Consume(ctx, []string{s.Name}, saramaHandler{s}) })
	return func() {
		stop()
		_ = g.Close()
	}
}
