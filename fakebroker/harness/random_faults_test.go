package harness_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// ordering sends five records one after the other, and wants each once.
func ordering(opts ...producer.Option) func(ctx context.Context, k *fakebroker.Cluster) error {
	return func(ctx context.Context, k *fakebroker.Cluster) error {
		cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
		if err != nil {
			return err
		}
		defer cl.Close()
		p, err := producer.New(cl, opts...)
		if err != nil {
			return err
		}
		for range 5 {
			if _, err := p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book")}); err != nil {
				return err
			}
		}
		orders, err := k.TopicRecords(ctx, "orders", 5)
		if err == nil && len(orders) != 5 {
			err = fmt.Errorf("%d orders instead of 5", len(orders))
		}
		return err
	}
}

func TestAProducerSurvivesRandomFaults(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	harness.RandomFaults(t, k, 30, ordering())
}

// TestACarelessProducer is for the test below, which runs it in a process of its own.
func TestACarelessProducer(t *testing.T) {
	if os.Getenv(carelessEnv) == "" {
		t.Skip("it fails: see TestRandomFaultsPrintsTheFaultsThatAreEnough")
	}
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	harness.RandomFaults(t, k, 100, ordering(producer.Idempotent(false)))
}

func TestRandomFaultsPrintsTheFaultsThatAreEnough(t *testing.T) {
	// Records that have to be sent again are written twice.
	failure := regexp.MustCompile(`(6|7) orders instead of 5\n\s+These faults are enough:\n(\s+k\.Inject\(fault\.On\(wire\.KeyProduce\)\.Nth\(\d\)\..*\)\n){1,2}\s+repeat it: .*-run '(.*)' -v`)
	out := runCareless(t, "^TestACarelessProducer$")
	require.Regexp(t, failure, out)
	require.Regexp(t, failure, runCareless(t, failure.FindStringSubmatch(out)[3]))
}

func TestAProducerSurvivesRandomFaultsOfThreeBrokers(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
	runs := wiretest.Amount(t, wiretest.Effort(t, 2, 6))
	harness.RandomFaults(t, k, runs, ordering(producer.DeliveryTimeout(5*time.Minute)))
}
