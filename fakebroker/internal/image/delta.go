package image

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
	"github.com/ottla-kafka/ottla/fakebroker/internal/timeline"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// Delta builds the next image from a base: Apply adds records, and Image returns the result. It copies what it changes
// and shares the rest with its base. It is not safe for concurrent use, and is read-only after Image.
type Delta struct {
	base *Image
	img  *Image // the result so far; it shares base's maps until they are copied

	topics  timeline.Edit[wire.UUID, *Topic]
	names   timeline.Edit[string, *Topic]
	configs timeline.Edit[config.Resource, map[string]string]
	similar timeline.Edit[string, []string]
	acls    timeline.Edit[wire.UUID, acl.ACL]
	scram   timeline.Edit[ScramKey, *scram.Credential]
	quotas  timeline.Edit[quota.Entity, map[string]float64]
	tokens  timeline.Edit[string, *logrecord.DelegationTokenRecord]
	hosts   hostEdit

	// What changed since base. The value says whether the Topic, or the resource's map, is this delta's own copy.
	changedTopics  map[wire.UUID]bool
	changedConfigs map[config.Resource]bool
	changedBrokers map[int32]bool

	aclsChanged, quotasChanged bool
}

// NewDelta starts a delta on top of base. An edit copies nothing before its first change.
func NewDelta(base *Image) *Delta {
	return &Delta{
		base:    base,
		img:     new(*base),
		topics:  base.topics.Edit(),
		names:   base.names.Edit(),
		configs: base.configs.Edit(),
		similar: base.similar.Edit(),
		acls:    base.acls.Edit(),
		scram:   base.scram.Edit(),
		quotas:  base.quotas.Edit(),
		tokens:  base.tokens.Edit(),

		changedTopics:  map[wire.UUID]bool{},
		changedConfigs: map[config.Resource]bool{},
		changedBrokers: map[int32]bool{},
	}
}

// Base returns the image that the delta started from.
func (d *Delta) Base() *Image { return d.base }

// Apply applies one record, with its offset and leader epoch. It is the only way in which metadata changes, on every
// node, both on loading and live. An error means that the record does not fit the image, for example because of an
// unknown topic id. The node's metadata is then unreliable, and it must stop.
func (d *Delta) Apply(offset int64, epoch int32, rec Record) error {
	d.img.offset, d.img.epoch = offset, epoch
	if err := d.apply(rec.Record); err != nil {
		return fmt.Errorf("image: record %T at offset %d: %w", rec.Record, offset, err)
	}
	return nil
}

// apply dispatches a record by type. The Loader handles the records of metadata transactions.
func (d *Delta) apply(rec logrecord.Record) error {
	switch r := rec.(type) {
	case *logrecord.NoOpRecord, *logrecord.ZkMigrationStateRecord:
		return nil
	case *logrecord.BeginTransactionRecord, *logrecord.EndTransactionRecord, *logrecord.AbortTransactionRecord:
		return nil
	case *logrecord.FeatureLevelRecord:
		return d.featureLevel(r)
	case *logrecord.ConfigRecord:
		return d.config(r)
	case *logrecord.ProducerIdsRecord:
		d.img.nextProducerID, d.img.producerIDs = r.NextProducerId, true
		return nil
	case *logrecord.TopicRecord:
		return d.topic(r)
	case *logrecord.RemoveTopicRecord:
		return d.removeTopic(r)
	case *logrecord.PartitionRecord:
		return d.partition(r)
	case *logrecord.PartitionChangeRecord:
		return d.partitionChange(r)
	case *logrecord.ClearElrRecord:
		return d.clearElr(r)
	case *logrecord.RegisterBrokerRecord:
		return d.registerBroker(r)
	case *logrecord.BrokerRegistrationChangeRecord:
		return d.changeBroker(r)
	case *logrecord.FenceBrokerRecord:
		return d.fenceBroker(r.Id, r.Epoch, true)
	case *logrecord.UnfenceBrokerRecord:
		return d.fenceBroker(r.Id, r.Epoch, false)
	case *logrecord.UnregisterBrokerRecord:
		return d.unregisterBroker(r)
	case *logrecord.RegisterControllerRecord:
		return d.registerController(r)
	case *logrecord.UnregisterControllerRecord:
		return d.unregisterController(r)
	case *logrecord.AccessControlEntryRecord:
		return d.addACL(r)
	case *logrecord.RemoveAccessControlEntryRecord:
		return d.removeACL(r)
	case *logrecord.UserScramCredentialRecord:
		return d.setScram(r)
	case *logrecord.RemoveUserScramCredentialRecord:
		return d.removeScram(r)
	case *logrecord.ClientQuotaRecord:
		return d.setQuota(r)
	case *logrecord.DelegationTokenRecord:
		d.tokens.Set(r.TokenId, r) // a new token, or a new expiry time
		return nil
	case *logrecord.RemoveDelegationTokenRecord:
		d.tokens.Delete(r.TokenId)
		return nil
	}
	return fmt.Errorf("type %d is not applied", rec.APIKey())
}

// Image ends the delta: the image with all records applied. Each call writes to that image, so a subscriber, which
// shares it with other goroutines, must use the image that it gets with the delta.
func (d *Delta) Image() *Image {
	i := d.img
	i.topics, i.names = d.topics.Map(), d.names.Map()
	i.similar = d.similar.Map()
	i.configs = d.configs.Map()
	i.acls = d.acls.Map()
	i.scram = d.scram.Map()
	i.quotas = d.quotas.Map()
	i.tokens = d.tokens.Map()
	d.hosts.finish(i)
	return i
}

// TopicChange is one topic that differs between base and result. Old is nil for a created topic, New for a deleted one.
type TopicChange struct {
	Old, New *Topic
}

// Name is the topic's name.
func (c TopicChange) Name() string {
	if c.New != nil {
		return c.New.Name
	}
	return c.Old.Name
}

// Partitions returns the numbers of the partitions that are new, gone or changed, ascending.
func (c TopicChange) Partitions() []int32 {
	var changed []int32
	for i := range max(c.Old.Count(), c.New.Count()) {
		if c.Old.Partition(i) != c.New.Partition(i) {
			changed = append(changed, i)
		}
	}
	return changed
}

// Topics returns the topics that differ, by name. A topic that was deleted and made again under the same name is two
// changes, the deletion first. Call it after Image.
func (d *Delta) Topics() []TopicChange {
	var all []TopicChange
	for id := range d.changedTopics {
		c := TopicChange{Old: d.base.TopicByID(id), New: d.img.TopicByID(id)}
		if c.Old != nil || c.New != nil { // skip a topic that was created and deleted within the delta
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b TopicChange) int {
		if c := strings.Compare(a.Name(), b.Name()); c != 0 {
			return c
		}
		switch { // same name: one is a deletion
		case a.New == nil && b.New != nil:
			return -1
		case a.New != nil && b.New == nil:
			return 1
		}
		return 0
	})
	return all
}

// Configs returns the resources whose configs were written, by type and name.
func (d *Delta) Configs() []config.Resource {
	return slices.SortedFunc(maps.Keys(d.changedConfigs), compareResources)
}

// Brokers returns the ids of the brokers whose registration changed, ascending.
func (d *Delta) Brokers() []int32 { return slices.Sorted(maps.Keys(d.changedBrokers)) }
