package days

import (
	"context"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
)

// commitFirst is set in the process in which the service has its bug.
const commitFirst = "OTTLA_TEST_CARELESS"

func TestFranzGoOnEveryDay(t *testing.T) {
	needOverlay(t)
	order := func(id string) producer.Record { return producer.Record{Topic: "orders", Value: []byte(id)} }
	harness.EveryDay(t, order, func(ctx context.Context, k client.ClusterSource, done func(id string)) error {
		cl, err := kgo.NewClient(kgo.SeedBrokers(k.Addrs()...), kgo.Dialer(k.DialContext),
			kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
		if err != nil {
			return err
		}
		defer cl.Close()
		for ctx.Err() == nil {
			fetches := cl.PollFetches(ctx)
			if os.Getenv(commitFirst) != "" {
				_ = cl.CommitUncommittedOffsets(ctx)
			}
			fetches.EachRecord(func(r *kgo.Record) { done(string(r.Value)) })
		}
		return nil
	})
}

func TestEveryDayFindsTheLossOfFranzGoThatCommitsFirst(t *testing.T) {
	needOverlay(t)
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFranzGoOnEveryDay$/^service_killed$")
	cmd.Env = append(os.Environ(), commitFirst+"=1")
	out, err := cmd.CombinedOutput()
	require.Error(t, err, "%s", out)
	require.Regexp(t, `lost [1-9]\d* · stalled 0 `, string(out))
}

func needOverlay(t *testing.T) {
	if os.Getenv("OTTLA_OVERLAY") == "" {
		t.Skip("it needs the overlay: run it with 'ottla test'")
	}
}
