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
		b.authorizer.follow(img)
	}
	if delta.ACLsChanged() || len(delta.Brokers()) > 0 {
		b.fetch.Invalidate()
	}
	if delta.QuotasChanged() {
		b.requests.followQuotas(img)
	}
	changes := delta.Topics()
	b.replicas.Apply(img, changes, now)
	b.transactions.markers.know(img)
	b.groups.follow(img, delta, changes)
	b.transactions.follow(img, changes)
	b.shares.follow(img, delta, changes)
	b.shareFetch.follow()
	b.shareFetch.warnOfLetterTopics(img, delta)
	b.meta.Publish(img)
	b.transactions.markers.follow(changes)
	b.replicas.Published(img, changes)
}

// applyConfigs brings dynamic broker configs into effect, and topic configs into the logs.
func (b *Broker) applyConfigs(img *image.Image, delta *image.Delta) {
	all := false
	var topics []string
	for _, r := range delta.Configs() {
		switch r.Type {
		case config.BrokerResource:
			all = all || r.Name == "" || r.Name == b.meta.nodeName()
		case config.TopicResource:
			topics = append(topics, r.Name)
		case config.ClientMetricsResource:
			b.telemetry.configure(r.Name, img.Configs(r))
		}
	}
	if all {
		b.meta.ApplyConfigs(img)
		b.requests.followKeys()
		topics = b.replicas.TopicNames()
		b.lifecycle.reportDirs()
	}
	b.replicas.ApplyConfigs(img, topics)
}
