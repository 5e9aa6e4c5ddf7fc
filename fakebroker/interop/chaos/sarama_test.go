package chaos

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
)

func TestSaramaProgress(t *testing.T) {
	checkProducer(t, saramaProducer(func(*sarama.Config) {}),
		harness.AllowDuplicates(), harness.AnyOrder(), harness.AllowErrors())
}

func TestSaramaRetries(t *testing.T) {
	checkProducer(t, saramaProducer(func(*sarama.Config) {}), harness.AllowDuplicates(), harness.AnyOrder())
}

func TestSaramaOrder(t *testing.T) {
	oneInFlight := func(cfg *sarama.Config) { cfg.Net.MaxOpenRequests = 1 }
	checkProducer(t, saramaProducer(oneInFlight), harness.AllowDuplicates(), harness.AllowErrors())
}

func TestSaramaIdempotence(t *testing.T) {
	idempotent := func(cfg *sarama.Config) { cfg.Producer.Idempotent, cfg.Net.MaxOpenRequests = true, 1 }
	checkProducer(t, saramaProducer(idempotent), harness.AllowErrors())
}

func TestSaramaGroup(t *testing.T) { checkGroup(t, saramaGroup, harness.AllowErrors()) }

// A SyncProducer keeps channels in a pool, and the runs of RandomFaults share a process.
func TestSaramaSyncProducerUnderRandomFaults(t *testing.T) {
	needOverlay(t)
	k := fakebroker.Start(t, fakebroker.Topic(topic, 1))
	harness.RandomFaults(t, k, 20, func(_ context.Context, k *fakebroker.Cluster) error {
		cfg := saramaConfig(k)
		cfg.Producer.Return.Successes = true
		cfg.Producer.Retry.Max, cfg.Metadata.Retry.Max = 100, 100
		p, err := sarama.NewSyncProducer(k.Addrs(), cfg)
		if err != nil {
			return err
		}
		defer p.Close()
		_, _, err = p.SendMessage(&sarama.ProducerMessage{Topic: topic})
		return err
	})
}

// sarama's meters share a ticker that is outside the bubble, and would stop virtual time.
func init() { metrics.UseNilMetrics = true }

// dialer is a proxy.Dialer, the only way to give sarama other connections.
type dialer struct{ k client.ClusterSource }

func (d dialer) Dial(network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second) // sarama's Net.DialTimeout
	defer cancel()
	return d.k.DialContext(ctx, network, addr)
}

func saramaConfig(k client.ClusterSource) *sarama.Config {
	cfg := sarama.NewConfig()
	cfg.Net.Proxy.Enable, cfg.Net.Proxy.Dialer = true, dialer{k}
	return cfg
}

func saramaProducer(set func(*sarama.Config)) producing {
	return func(_ context.Context, k client.ClusterSource, ids <-chan string, done func(string, error)) error {
		cfg := saramaConfig(k)
		cfg.Producer.RequiredAcks, cfg.Producer.Return.Successes = sarama.WaitForAll, true
		cfg.Producer.Retry.Max, cfg.Metadata.Retry.Max = 1000, 100 // a failover takes 9 s or more
		set(cfg)
		p, err := sarama.NewAsyncProducer(k.Addrs(), cfg)
		if err != nil {
			return err
		}
		defer p.AsyncClose()
		go each(p.Successes(), func(m *sarama.ProducerMessage) { done(m.Metadata.(string), nil) })
		go each(p.Errors(), func(e *sarama.ProducerError) { done(e.Msg.Metadata.(string), e.Err) })
		for id := range ids {
			p.Input() <- &sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder(id), Metadata: id}
		}
		return nil
	}
}

func each[T any](values <-chan T, f func(T)) {
	for v := range values {
		f(v)
	}
}

func saramaGroup(ctx context.Context, k client.ClusterSource, done func(string)) error {
	cfg := saramaConfig(k)
	cfg.Consumer.Offsets.Initial = sarama.OffsetOldest
	g, err := sarama.NewConsumerGroup(k.Addrs(), "billing", cfg)
	if err != nil {
		return err
	}
	defer g.Close()
	for err == nil && ctx.Err() == nil { // Consume returns at each rebalance
		err = g.Consume(ctx, []string{topic}, handler(done))
	}
	return err
}

// handler calls a function for each value.
type handler func(string)

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h handler) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		h(string(m.Value))
		s.MarkMessage(m, "")
	}
	return nil
}
