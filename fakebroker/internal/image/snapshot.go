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
		more := true
		i.write(func(r Record) { more = more && yield(r) })
	}
}

func (i *Image) write(add func(Record)) {
	i.writeFeatures(add)
	for _, b := range i.Brokers() {
		add(b.Record(i.MetadataVersion()))
	}
	for _, c := range i.Controllers() {
		add(c.Record())
	}
	i.writeTopics(add)
	i.writeConfigs(add)
	i.writeQuotas(add)

	if i.producerIDs { // it names no broker, because the owner of the last block no longer matters
		add(Record{&logrecord.ProducerIdsRecord{BrokerId: -1, BrokerEpoch: -1, NextProducerId: i.nextProducerID}, 0})
	}
	for _, a := range i.StoredACLs() {
		add(a.Record())
	}
	for _, k := range i.ScramKeys() {
		add(ScramRecord(k, i.Scram(k)))
	}
	for _, t := range i.Tokens() {
		add(Record{t, 0})
	}
}

// writeFeatures puts metadata.version first: the versions of what follows depend on it.
func (i *Image) writeFeatures(add func(Record)) {
	names := slices.Sorted(maps.Keys(i.features))
	if at := slices.Index(names, MetadataFeature); at > 0 {
		names = slices.Concat(names[at:at+1], names[:at], names[at+1:])
	}
	for _, name := range names {
		add(Record{&logrecord.FeatureLevelRecord{Name: name, FeatureLevel: i.features[name]}, 0})
	}
}

func (i *Image) writeTopics(add func(Record)) {
	for _, name := range i.TopicNames() {
		t := i.Topic(name)
		add(Record{&logrecord.TopicRecord{Name: t.Name, TopicId: t.ID}, 0})
		for _, p := range t.Partitions {
			if p != nil {
				add(p.Record(t.ID, i.MetadataVersion()))
			}
		}
	}
}

func (i *Image) writeConfigs(add func(Record)) {
	for _, resource := range i.ConfigResources() {
		values := i.Configs(resource)
		for _, name := range slices.Sorted(maps.Keys(values)) {
			add(Record{&logrecord.ConfigRecord{ResourceType: int8(resource.Type), ResourceName: resource.Name,
				Name: name, Value: new(values[name])}, 0})
		}
	}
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
