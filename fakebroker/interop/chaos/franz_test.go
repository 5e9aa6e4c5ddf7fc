package chaos

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
)

func TestFranzGoProducer(t *testing.T) { checkProducer(t, franzProducer(), harness.AllowErrors()) }

func TestFranzGoProducerWithATimeout(t *testing.T) {
	checkProducer(t, franzProducer(kgo.RecordDeliveryTimeout(time.Second)), harness.AllowErrors())
}

func TestFranzGoGroup(t *testing.T) { checkGroup(t, franzGroup) }

func franzProducer(opts ...kgo.Opt) producing {
	return func(ctx context.Context, k client.ClusterSource, ids <-chan string, done func(string, error)) error {
		cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(k.Addrs()...), kgo.Dialer(k.DialContext))...)
		if err != nil {
			return err
		}
		defer cl.Close()
		for id := range ids {
			cl.Produce(ctx, &kgo.Record{Topic: topic, Key: []byte(id)}, func(_ *kgo.Record, err error) { done(id, err) })
		}
		return nil
	}
}

func franzGroup(ctx context.Context, k client.ClusterSource, done func(string)) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(k.Addrs()...), kgo.Dialer(k.DialContext),
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics(topic))
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { done(string(r.Value)) })
	}
	return nil
}
