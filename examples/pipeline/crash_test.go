//go:build explore || examples

package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
)

var points = flag.Int("points", 0, "how many crashes TestEveryCrash tries; 0: each once")

// The pipeline is killed at each of its steps.
func TestEveryCrash(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("in", 2), fakebroker.Topic("out", 2))
	write(t, k, "in", 10)
	harness.EveryCrash(t, k, func(ctx context.Context, k *fakebroker.Cluster) error {
		cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
		if err != nil {
			return err
		}
		defer cl.Close()
		return capitals(ctx, cl)
	}, "in", "out", harness.Group("capitals"), harness.Points(*points),
		harness.OutIdentity(func(r consumer.Record) string { return strings.ToLower(string(r.Value)) }))
}

func write(t *testing.T, k *fakebroker.Cluster, topic string, n int) {
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	for i := range n {
		_, err := p.Send(t.Context(), producer.Record{Topic: topic, Key: fmt.Append(nil, i%4), Value: fmt.Appendf(nil, "line %d", i)})
		require.NoError(t, err)
	}
}
