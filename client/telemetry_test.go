package client_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// subscribe subscribes to metrics of all clients, at an interval of one second.
func subscribe(t *testing.T, k *fakebroker.Cluster, metrics string) {
	c, err := client.New(client.Cluster(k), client.PushMetrics(false))
	require.NoError(t, err)
	defer c.Close()
	interval := "1000"
	resp, err := c.Request(t.Context(), client.AnyBroker(), &message.IncrementalAlterConfigsRequest{Resources: []message.IncrementalAlterConfigsRequestAlterConfigsResource{{
		ResourceType: 16, ResourceName: "all", Configs: []message.IncrementalAlterConfigsRequestAlterableConfig{{Name: "metrics", Value: &metrics}, {Name: "interval.ms", Value: &interval}}}}})
	require.NoError(t, err)
	require.Zero(t, resp.(*message.IncrementalAlterConfigsResponse).Responses[0].ErrorCode)
}

// pushed returns what the broker has, by name and labels.
func pushed(k *fakebroker.Cluster) map[string]float64 {
	all := make(map[string]float64)
	for _, m := range k.ClientMetrics() {
		name := strings.TrimPrefix(m.Name, "org.apache.kafka.")
		for _, l := range slices.Sorted(maps.Keys(m.Labels)) {
			name += " " + l + "=" + m.Labels[l]
		}
		all[name] = m.Value
	}
	return all
}

func TestWithoutSubscriptionTheCostIsAQuestion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t)
		c, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer c.Close()
		_, err = c.AwaitTopics(t.Context())
		require.NoError(t, err)
		require.Zero(t, k.Requests(wire.KeyGetTelemetrySubscriptions), "a short program asks nothing")
		time.Sleep(time.Hour)
		require.EqualValues(t, 12, k.Requests(wire.KeyGetTelemetrySubscriptions))
		subscribe(t, k, "org.apache.kafka.admin.client.connection")
		time.Sleep(5*time.Minute + 2*time.Second)
		require.NoError(t, c.Close())
		require.Equal(t, []string{"admin.client.connection.count", "admin.client.connection.creation.rate", "admin.client.connection.creation.total"}, slices.Sorted(maps.Keys(pushed(k))))
	})
}

func TestMetricsStayAtHome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t)
		subscribe(t, k, "*")
		c, err := client.New(client.Cluster(k), client.Properties(map[string]string{"enable.metrics.push": "false"}))
		require.NoError(t, err)
		defer c.Close()
		_, err = c.AwaitTopics(t.Context())
		require.NoError(t, err)
		time.Sleep(time.Hour)
		require.Zero(t, k.Requests(wire.KeyGetTelemetrySubscriptions))
		require.True(t, c.InstanceID().IsZero())
	})
}

// If the metrics exceed the broker's limit, those without labels are sent first.
func TestPushesFitIntoTelemetryMaxBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Config("telemetry.max.bytes", "1000"))
		subscribe(t, k, "com.example.")
		c, err := client.New(client.Cluster(k), client.Logger(nil))
		require.NoError(t, err)
		defer c.Close()
		for _, shop := range []string{"", "a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m", "n", "o", "p", "q", "r"} {
			m := client.PushedMetric{Name: "com.example.open.orders.of.a.shop", Labels: map[string]string{"shop": shop}, Read: func() float64 { return 1 }}
			if shop == "" {
				m.Name, m.Labels = "com.example.sum", nil
			}
			_, err := c.RegisterMetric(m)
			require.NoError(t, err)
		}
		_, err = c.AwaitTopics(t.Context())
		require.NoError(t, err)
		time.Sleep(5 * time.Second)
		got := pushed(k)
		require.Contains(t, got, "com.example.sum")
		require.Less(t, len(got), 18)
		require.Greater(t, len(got), 5)
	})
}

func TestOwnMetricsAreChecked(t *testing.T) {
	c, err := client.New(client.Seeds("127.0.0.1:1"))
	require.NoError(t, err)
	defer c.Close()
	read := func() float64 { return 1 }
	for says, m := range map[string]client.PushedMetric{
		"has no Read":              {Name: "a"},
		"has no name":              {Read: read},
		"use a domain of your own": {Name: "org.apache.kafka.mine", Read: read},
		"with the labels map[x:1] is registered already": {Name: "b", Labels: map[string]string{"x": "1"}, Read: read},
	} {
		remove, err := c.RegisterMetric(client.PushedMetric{Name: "b", Labels: map[string]string{"x": "1"}, Read: read})
		require.NoError(t, err)
		_, err = c.RegisterMetric(m)
		require.ErrorContains(t, err, says)
		remove()
	}
}
