package chaos

import (
	"context"
	"testing"
	"time"

	"github.com/segmentio/kafka-go"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
)

// kafka-go has no idempotent producer.
func TestKafkaGoOrder(t *testing.T) {
	checkProducer(t, kafkaGoProducer, harness.AllowDuplicates(), harness.AllowErrors())
}

func TestKafkaGoGroup(t *testing.T) { checkGroup(t, kafkaGoGroup, harness.AllowErrors()) }

func kafkaGoProducer(ctx context.Context, k client.ClusterSource, ids <-chan string, done func(string, error)) error {
	w := &kafka.Writer{Addr: kafka.TCP(k.Addrs()...), Transport: &kafka.Transport{Dial: k.DialContext}, Topic: topic,
		RequiredAcks: kafka.RequireAll, MaxAttempts: 300, BatchTimeout: 10 * time.Millisecond, Async: true}
	w.Completion = func(batch []kafka.Message, err error) {
		for _, m := range batch {
			done(string(m.Value), err)
		}
	}
	defer w.Close()
	for id := range ids {
		if err := w.WriteMessages(ctx, kafka.Message{Value: []byte(id)}); err != nil {
			done(id, err)
		}
	}
	return nil
}

func kafkaGoGroup(ctx context.Context, k client.ClusterSource, done func(string)) error {
	dialer := *kafka.DefaultDialer
	dialer.DialFunc = k.DialContext
	r := kafka.NewReader(kafka.ReaderConfig{Brokers: k.Addrs(), GroupID: "billing", Topic: topic, Dialer: &dialer,
		CommitInterval: time.Second})
	defer r.Close()
	for {
		m, err := r.ReadMessage(ctx)
		if err != nil {
			return err
		}
		done(string(m.Value))
	}
}
