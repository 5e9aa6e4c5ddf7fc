//go:build examples

package main

import (
	"context"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
)

func TestTheWorkerOnBadDays(t *testing.T) {
	order := func(id string) producer.Record { return producer.Record{Topic: "orders", Value: []byte(id)} }
	harness.EveryDay(t, order, func(ctx context.Context, k client.ClusterSource, done func(id string)) error {
		return work(ctx, client.Cluster(k), http.NewServeMux(), func(ctx context.Context, r consumer.Record) error {
			if err := harness.CallDatabase(ctx, k); err != nil {
				return err
			}
			done(string(r.Value))
			return nil
		})
	}, fakebroker.Topic("orders-dead", 1))
}

// The manual says so.
func TestTheWorkerHasFortyLines(t *testing.T) {
	text, err := os.ReadFile("main.go")
	require.NoError(t, err)
	_, code, _ := strings.Cut(string(text), "\n)\n\n")
	require.LessOrEqual(t, strings.Count(code, "\n"), 40)
}
