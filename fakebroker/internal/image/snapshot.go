package image

import (
	"iter"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
)

// Records returns the image as the records of a snapshot, in Apache Kafka's order: features, brokers, controllers,
// topics with their partitions, configs, quotas, producer ids, ACLs, credentials, tokens. Applying them to the empty
// image restores this image. Each part is sorted, so equal images give equal snapshots.
func (i *Image) Records() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		for _, part := range []func(func(Record) bool) bool{
			i.featureRecords, i.brokerRecords, i.controllerRecords, i.topicRecords, i.configRecords, i.quotaRecords,
			i.producerRecords, i.aclRecords, i.scramRecords, i.tokenRecords,
		} {
			if !part(yield) {
				return
			}
		}
	}
}

// featureRecords puts metadata.version first: the versions of what follows depend on it.
func (i *Image) featureRecords(yield func(Record) bool) bool {
	names := slices.SortedFunc(maps.Keys(i.features), func(a, b string) int {
		switch {
		case a == b:
			return 0
		case a == MetadataFeature || (b != MetadataFeature && a < b):
			return -1
		}
		return 1
	})
	for _, name := range names {
		if !yield(Record{&logrecord.FeatureLevelRecord{Name: name, FeatureLevel: i.features[name]}, 0}) {
			return false
		}
	}
	return true
}

func (i *Image) brokerRecords(yield func(Record) bool) bool {
	for _, b := range i.Brokers() {
		if !yield(b.Record(i.MetadataVersion())) {
			return false
		}
	}
	return true
}

// Record writes the registration as a record.
func (b *Broker) Record(v MetadataVersion) Record {
	r := logrecord.NewRegisterBrokerRecord()
	r.BrokerId = b.ID
	r.IncarnationId = b.IncarnationID
	r.BrokerEpoch = b.Epoch
	r.Rack = b.Rack
	r.Fenced = b.Fenced
	r.InControlledShutdown = b.InControlledShutdown
	for _, e := range b.Endpoints {
		r.EndPoints = append(r.EndPoints, logrecord.BrokerEndpoint{Name: e.Listener, Host: e.Host, Port: e.Port, SecurityProtocol: int16(e.Security)})
	}
	for _, f := range b.Features {
		r.Features = append(r.Features, logrecord.BrokerFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	if v >= MetadataVersion37IV2 {
		r.LogDirs = b.Directories
	}
	if v.CordonedDirs() {
		r.CordonedLogDirs = b.CordonedDirectories
	}
	return Record{r, v.RegisterBroker()}
}

func (i *Image) controllerRecords(yield func(Record) bool) bool {
	for _, c := range i.Controllers() {
		if !yield(c.Record()) {
			return false
		}
	}
	return true
}

// Record writes the registration as a record.
func (c *Controller) Record() Record {
	r := logrecord.NewRegisterControllerRecord()
	r.ControllerId = c.ID
	r.IncarnationId = c.IncarnationID
	r.ZkMigrationReady = c.ZkMigrationReady
	for _, e := range c.Endpoints {
		r.EndPoints = append(r.EndPoints, logrecord.ControllerEndpoint{Name: e.Listener, Host: e.Host, Port: e.Port, SecurityProtocol: int16(e.Security)})
	}
	for _, f := range c.Features {
		r.Features = append(r.Features, logrecord.ControllerFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	return Record{r, 0}
}

func (i *Image) topicRecords(yield func(Record) bool) bool {
	for _, name := range i.TopicNames() {
		t := i.Topic(name)
		if !yield(Record{&logrecord.TopicRecord{Name: t.Name, TopicId: t.ID}, 0}) {
			return false
		}
		for _, p := range t.Partitions {
			if p != nil && !yield(p.Record(t.ID, i.MetadataVersion())) {
				return false
			}
		}
	}
	return true
}

// Record writes the registration as a record of the topic with this id.
func (p *Partition) Record(topic wire.UUID, v MetadataVersion) Record {
	r := logrecord.NewPartitionRecord()
	r.PartitionId, r.TopicId = p.ID, topic
	r.Replicas = p.Replicas
	r.Isr = p.ISR
	r.Leader = p.Leader
	r.LeaderEpoch = p.LeaderEpoch
	r.PartitionEpoch = p.PartitionEpoch
	r.LeaderRecoveryState = p.LeaderRecoveryState
	r.AddingReplicas, r.RemovingReplicas = p.AddingReplicas, p.RemovingReplicas
	if v >= MetadataVersion37IV2 {
		r.Directories = p.Directories
	}
	if v >= MetadataVersion40IV1 { // an empty list is written as null, which omits it
		r.EligibleLeaderReplicas, r.LastKnownElr = orNull(p.ELR), orNull(p.LastKnownELR)
	}
	return Record{r, v.PartitionRecord()}
}

func orNull(ids []int32) []int32 {
	if len(ids) == 0 {
		return nil
	}
	return ids
}

func (i *Image) configRecords(yield func(Record) bool) bool {
	for _, resource := range i.ConfigResources() {
		values := i.Configs(resource)
		for _, name := range slices.Sorted(maps.Keys(values)) {
			value := values[name]
			r := &logrecord.ConfigRecord{ResourceType: int8(resource.Type), ResourceName: resource.Name, Name: name, Value: &value}
			if !yield(Record{r, 0}) {
				return false
			}
		}
	}
	return true
}

// producerRecords writes the next producer id. It names no broker, because the owner of the last block no longer
// matters.
func (i *Image) producerRecords(yield func(Record) bool) bool {
	if !i.producerIDs {
		return true
	}
	return yield(Record{&logrecord.ProducerIdsRecord{BrokerId: -1, BrokerEpoch: -1, NextProducerId: i.nextProducerID}, 0})
}

func (i *Image) tokenRecords(yield func(Record) bool) bool {
	for _, t := range i.Tokens() {
		if !yield(Record{t, 0}) {
			return false
		}
	}
	return true
}
