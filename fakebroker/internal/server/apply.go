package server

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
)

// ApplyImage makes the broker follow a new metadata image. The controller's driver calls it on its one goroutine, in
// order of offsets; proposals are answered after it returned, so a client that was told of a topic finds it.
//
// The order matters: configs first, since new partitions are made with them; then partitions; and the image that
// handlers read last, so that nobody is sent to a leader that does not lead yet.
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

// applyConfigs brings dynamic broker configs into effect, and topic configs into the logs.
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
