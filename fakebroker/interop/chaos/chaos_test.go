package chaos

import (
	"context"
	"os"
	"testing"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const topic = "orders"

type (
	producing = func(ctx context.Context, k client.ClusterSource, ids <-chan string, done func(string, error)) error
	consuming = func(ctx context.Context, k client.ClusterSource, done func(id string)) error
)

func checkProducer(t *testing.T, run producing, opts ...harness.Option) {
	check(t, harness.ProducerWorkload(topic, run, opts...))
}

// checkGroup allows what any group may do: a record comes again if its commit has failed.
func checkGroup(t *testing.T, run consuming, opts ...harness.Option) {
	order := func(id string) producer.Record { return producer.Record{Topic: topic, Value: []byte(id)} }
	check(t, harness.ConsumerWorkload(order, run, append(opts, harness.AllowDuplicates())...))
}

func check(t *testing.T, test func(context.Context, *fakebroker.Cluster) error) {
	needOverlay(t)
	harness.Chaos(t, wiretest.Amount(t, 5), test, fakebroker.Topic(topic, 3))
}

func needOverlay(t *testing.T) {
	if os.Getenv("OTTLA_OVERLAY") == "" {
		t.Skip("it needs the overlay: run it with 'ottla test'")
	}
}
