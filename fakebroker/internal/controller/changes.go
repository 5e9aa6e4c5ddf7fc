package controller

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
)

// changes collects the PartitionChangeRecords of one request or task.
type changes struct {
	image   *image.Image
	layers  *config.Layers
	elr     bool
	version image.MetadataVersion
	now     time.Time // of a task
	records []image.Record

	// The configs of the topic that was visited last.
	topic          *image.Topic
	minISR         int
	uncleanAllowed bool
}

func (c *Controller) changes(i *image.Image) *changes {
	return &changes{image: i, layers: c.layers(i), elr: i.Feature(image.ELRFeature) > 0, version: i.MetadataVersion()}
}

// of starts a change of a partition, with its current state as the target.
func (s *changes) of(t *image.Topic, p *image.Partition) *partitionChange {
	if s.topic != t {
		overrides := s.image.Configs(config.Resource{Type: config.TopicResource, Name: t.Name})
		s.topic = t
		s.minISR = min(int(s.layers.TopicValue(minISR, overrides).Int), len(t.Partitions[0].Replicas))
		s.uncleanAllowed = s.layers.TopicValue("unclean.leader.election.enable", overrides).Bool
	}
	return &partitionChange{image: s.image, topic: t, old: p, replicas: p.Replicas, adding: p.AddingReplicas, removing: p.RemovingReplicas,
		isr: p.ISR, recovery: p.LeaderRecoveryState, moved: noBroker, unclean: noBroker,
		uncleanAllowed: s.uncleanAllowed, minISR: s.minISR, elr: s.elr, version: s.version,
		mayLead: func(id int32) bool { return canLead(s.image, p, id) }}
}

// add returns the record of the change, nil if it has no effect.
func (s *changes) add(p *partitionChange) *logrecord.PartitionChangeRecord {
	r := p.build()
	if r != nil {
		s.records = append(s.records, image.Record{Record: r, Version: s.version.PartitionRecord()})
	}
	return r
}

// canLead reports whether a broker is active and has the log dir of its replica.
func canLead(i *image.Image, p *image.Partition, id int32) bool {
	b := i.Broker(id)
	return b != nil && b.Active() && p.HasReplica(id) && b.HasOnlineDir(p.Directory(id))
}

func sortedTopics(i *image.Image) []*image.Topic {
	return slices.SortedFunc(i.Topics(), func(a, b *image.Topic) int { return a.ID.Compare(b.ID) })
}
