package fakebroker

import (
	"cmp"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/wire"
)

// ClientMetric is a metric value that a client has pushed to the broker (KIP-714).
type ClientMetric struct {
	Client   string            // its client.id
	Instance wire.UUID         // distinguishes clients with the same client.id
	Name     string            // such as org.apache.kafka.producer.record.send.total
	Labels   map[string]string // such as topic or group_id
	Value    float64           // the latest value; a sum counts since the client started
	Time     time.Time         // of the client's last push
}

// ClientMetrics returns the latest value of each metric that clients have pushed since the brokers started. The configs
// of a client-metrics resource select the metrics. Wait for a push with AwaitRequests(ctx, wire.KeyPushTelemetry, 1).
// The result is sorted, and empty while all brokers are stopped.
func (k *Cluster) ClientMetrics() []ClientMetric {
	var all []ClientMetric
	eachServer(k, nil, func(b *server.Broker) {
		for _, p := range b.ClientMetrics() {
			for _, n := range p.Numbers {
				all = append(all, ClientMetric{Client: p.Who.ClientID, Instance: p.ID, Name: n.Name, Labels: n.Labels, Value: n.Value, Time: p.At})
			}
		}
	})
	slices.SortStableFunc(all, func(a, b ClientMetric) int { return cmp.Compare(a.Client, b.Client) }) // each broker's are sorted
	return all
}
