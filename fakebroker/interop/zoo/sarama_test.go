package zoo

import (
	"context"
	"net"
	"time"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"

	"github.com/ottla-kafka/ottla/client"
)

// sarama's meters share a goroutine that never ends.
func init() { metrics.UseNilMetrics = true }

// dialer is a proxy.Dialer, the only way to give sarama other connections.
type dialer struct{ k client.ClusterSource }

func (d dialer) Dial(network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second) // sarama's Net.DialTimeout
	defer cancel()
	return d.k.DialContext(ctx, network, addr)
}

// claims is a process with sarama. It marks a message if handle returns nil.
type claims struct {
	*process
	producer sarama.SyncProducer
	handle   func(claims, context.Context, *sarama.ConsumerMessage) error
}

func claiming(initial int64, handle func(claims, context.Context, *sarama.ConsumerMessage) error) mainFunc {
	return func(ctx context.Context, p *process) error {
		cfg := sarama.NewConfig()
		cfg.Net.Proxy.Enable, cfg.Net.Proxy.Dialer = true, dialer{p.k}
		cfg.Consumer.Offsets.Initial = initial
		cfg.Producer.RequiredAcks, cfg.Producer.Return.Successes = sarama.WaitForAll, true
		producer, err := sarama.NewSyncProducer(p.k.Addrs(), cfg)
		if err != nil {
			return err
		}
		defer producer.Close()
		g, err := sarama.NewConsumerGroup(p.k.Addrs(), group, cfg)
		if err != nil {
			return err
		}
		defer g.Close()

		for err == nil && ctx.Err() == nil { // Consume returns at each rebalance
			err = g.Consume(ctx, []string{orders}, claims{p, producer, handle})
		}
		return err
	}
}

func (claims) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (claims) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (c claims) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case m, ok := <-claim.Messages():
			if !ok {
				return nil
			}
			if err := c.handle(c, s.Context(), m); err != nil {
				return err
			}
			s.MarkMessage(m, "")
		case <-s.Context().Done():
			return nil
		}
	}
}

func (c claims) send(topic string, m *sarama.ConsumerMessage) error {
	_, _, err := c.producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(m.Value)})
	return err
}

func (c claims) sink(ctx context.Context, m *sarama.ConsumerMessage) error {
	return retry(ctx, func() error { return c.insert(ctx, string(m.Value)) })
}

// deadLetters writes a dead letter after three attempts.
func (c claims) deadLetters(ctx context.Context, m *sarama.ConsumerMessage) error {
	for range 3 {
		if c.insert(ctx, string(m.Value)) == nil {
			return nil
		}
		if !sleep(ctx, time.Second) {
			return ctx.Err()
		}
	}
	return c.send(dead, m)
}

// Each of the following has one bug.

func (c claims) marksAfterAnError(ctx context.Context, m *sarama.ConsumerMessage) error {
	logged("insert", c.insert(ctx, string(m.Value)))
	return ctx.Err()
}

func (c claims) ignoresSend(_ context.Context, m *sarama.ConsumerMessage) error {
	err := c.send(invoices, m)
	logged("send", err)
	if err == nil {
		c.done(string(m.Value))
	}
	return nil
}
