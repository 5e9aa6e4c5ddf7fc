package harness_test

import (
	"context"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

type (
	producing = func(context.Context, client.ClusterSource, <-chan string, func(string, error)) error
	consuming = func(context.Context, client.ClusterSource, func(string)) error
)

func orderOf(id string) producer.Record { return producer.Record{Topic: "orders", Value: []byte(id)} }

func ottlaProducer(opts ...producer.Option) producing {
	return func(ctx context.Context, k client.ClusterSource, ids <-chan string, done func(string, error)) error {
		cl, err := client.New(client.Cluster(k), client.Logger(nil))
		if err != nil {
			return err
		}
		defer cl.Close()
		p, err := producer.New(cl, opts...)
		if err != nil {
			return err
		}
		for id := range ids {
			r := orderOf(id)
			r.Key = r.Value
			if err := p.Submit(ctx, r, func(_ producer.Ack, err error) { done(id, err) }); err != nil {
				done(id, err)
			}
		}
		return nil
	}
}

func ottlaConsumer(opts ...consumer.Option) consuming {
	return func(ctx context.Context, k client.ClusterSource, done func(string)) error {
		cl, err := client.New(client.Cluster(k), client.Logger(nil))
		if err != nil {
			return err
		}
		defer cl.Close()
		c, err := consumer.New(cl, append(opts, consumer.From(consumer.Earliest))...)
		if err != nil {
			return err
		}
		return c.Run(ctx, func(_ context.Context, r consumer.Record) error {
			done(string(r.Value))
			return nil
		})
	}
}

func TestOttlaInChaos(t *testing.T) {
	wiretest.LongTest(t)
	group := ottlaConsumer(consumer.Group("billing"), consumer.Topics("orders"))
	assigned := ottlaConsumer(consumer.Group("billing"), consumer.Assign("orders", 0, 1, 2))
	impatient := ottlaProducer(producer.DeliveryTimeout(3 * time.Second))
	workloads := map[string]func(context.Context, *fakebroker.Cluster) error{
		"producer":           harness.ProducerWorkload("orders", ottlaProducer()),
		"impatient producer": harness.ProducerWorkload("orders", impatient, harness.AllowErrors()),
		"consumer":           harness.ConsumerWorkload(orderOf, assigned),
		"group":              harness.ConsumerWorkload(orderOf, group, harness.AllowDuplicates()),
	}
	for _, name := range wiretest.Effort(t, []string{"group", "producer"}, slices.Sorted(maps.Keys(workloads))) {
		t.Run(name, func(t *testing.T) {
			harness.Chaos(t, wiretest.Amount(t, 1), workloads[name], fakebroker.Topic("orders", 3))
		})
	}
}

func TestAShortTestInChaos(t *testing.T) {
	if os.Getenv(carelessEnv) == "" {
		t.Skip("it fails: see TestChaosRefusesATestThatItsFaultsWouldMiss")
	}
	harness.Chaos(t, 1, ordering(), fakebroker.Brokers(1), fakebroker.Topic("orders", 1))
}

func TestChaosRefusesATestThatItsFaultsWouldMiss(t *testing.T) {
	require.Contains(t, runCareless(t, "^TestAShortTestInChaos$"), "but the faults take 20s: make it longer")
}
