package server

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
)

// ApplyImage applies a new metadata image. The metadata driver calls it on one goroutine, in offset order. The local
// controller responds only after it has returned, so a client finds the topic that it has just created.
//
// The order matters. Configs come first, because new partitions are created with them. Partitions come next. Handlers
// see the image last, so no client is sent to a leader that does not lead yet.
func (b *Broker) ApplyImage(img *image.Image, delta *image.Delta) {
	if b.lifecycle.Leaving() {
		return
	}
	now := time.Now()
	b.applyConfigs(img, delta)
	if delta.ACLsChanged() {
		b.authorizer.Apply(img)
	}
	if delta.ACLsChanged() || len(delta.Brokers()) > 0 {
		b.fetch.Invalidate()
	}
	if delta.QuotasChanged() {
		b.requests.ApplyQuotas(img)
	}
	changes := delta.Topics()
	b.replicas.Apply(img, changes, now)
	b.transactions.Markers.SetImage(img)
	b.groups.Apply(img, delta, changes)
	b.transactions.Apply(img, changes)
	b.shares.Apply(img, delta, changes)
	b.shareFetch.DropLostPartitions()
	b.shareFetch.WarnOfDeadLetterTopics(img, delta)
	b.meta.Publish(img)
	b.transactions.Markers.Retry(changes)
	b.replicas.Published(img, changes)
}

// applyConfigs applies changed dynamic configs of the broker, of topics and of client metrics.
func (b *Broker) applyConfigs(img *image.Image, delta *image.Delta) {
	all := false
	var topics []string
	for _, r := range delta.Configs() {
		switch r.Type {
		case config.BrokerResource:
			all = all || r.Name == "" || r.Name == b.meta.NodeName()
		case config.TopicResource:
			topics = append(topics, r.Name)
		case config.ClientMetricsResource:
			b.telemetry.Configure(r.Name, img.Configs(r))
		}
	}
	if all {
		b.meta.ApplyConfigs(img)
		b.requests.ReloadKeys()
		topics = b.replicas.TopicNames()
		b.lifecycle.ReportLogDirs()
	}
	b.replicas.ApplyConfigs(img, topics)
}
