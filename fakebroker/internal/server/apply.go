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
	if b.leaving.Load() {
		return
	}
	now := time.Now()
	b.applyConfigs(img, delta)
	if delta.ACLsChanged() {
		b.guard.follow(img)
	}
	if delta.ACLsChanged() || len(delta.Brokers()) > 0 {
		b.sessions.era.Add(1)
	}
	if delta.QuotasChanged() {
		b.followQuotas(img)
	}
	changes := delta.Topics()
	b.replication.release(changes, now)
	deleted := b.Image().TopicCount() == 0 && !b.member.Alone && b.setAsideLeftovers(img)
	for _, c := range changes {
		if c.New == nil {
			b.deleteTopic(c.Old, now)
			deleted = true
		} else {
			deleted = b.followTopic(img, c.New, c.Partitions(), now) || deleted
		}
	}
	if deleted {
		if err := b.storage.SyncDeleted(); err != nil {
			b.log.Error("deleted logs may come back after a power cut; the next start sets them aside", "err", err)
		}
	}
	b.replication.follow(now)
	b.transactions.markers.know(img)
	b.groups.follow(img, delta, changes)
	b.transactions.follow(img, changes)
	b.shares.follow(img, delta, changes)
	b.shareLeaders.follow()
	b.warnOfLetterTopics(img, delta)
	b.image.Store(img)
	b.transactions.markers.follow(changes)
	b.assignReplicas(img, existing(changes))
	for _, c := range changes {
		b.awaiting.Check(c.Name())
	}
	b.kickUpkeep()
}

// applyConfigs brings dynamic broker configs into effect, and topic configs into the logs.
func (b *Broker) applyConfigs(img *image.Image, delta *image.Delta) {
	all := false
	var topics []string
	for _, r := range delta.Configs() {
		switch r.Type {
		case config.BrokerResource:
			all = all || r.Name == "" || r.Name == b.nodeName()
		case config.TopicResource:
			topics = append(topics, r.Name)
		case config.ClientMetricsResource:
			b.telemetry.configure(r.Name, img.Configs(r))
		}
	}
	if all {
		own := config.Resource{Type: config.BrokerResource, Name: b.nodeName()}
		b.config.Store(b.Config().With(img.Configs(own), img.Configs(config.Resource{Type: config.BrokerResource})))
		b.followKeys()
		topics = b.table.names()
		b.reportDirs()
	}
	for _, name := range topics {
		if t := b.table.named(name); t != nil {
			b.configureTopic(t, b.topicConfig(img, name))
		}
	}
}
