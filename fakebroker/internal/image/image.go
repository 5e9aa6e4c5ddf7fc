package image

import (
	"cmp"
	"iter"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
	"github.com/ottla-kafka/ottla/fakebroker/internal/timeline"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// Image is all metadata as of one offset of the metadata log. It is immutable: any goroutine may read it for as long as it likes,
// and nothing that it returns may be changed.
type Image struct {
	offset int64 // of the last record in it; -1 for the empty image
	epoch  int32 // leader epoch of that record

	features map[string]int16

	brokers     map[int32]*Broker
	controllers map[int32]*Controller

	topics  timeline.Map[wire.UUID, *Topic]
	names   timeline.Map[string, *Topic]
	hosts   map[int32]host
	configs timeline.Map[config.Resource, map[string]string]
	// similar groups the topic names that contain '.' or '_' by their form with only '_'. Names in one group would
	// collide in metric names, so CreateTopics refuses to add to a group.
	similar timeline.Map[string, []string]

	nextProducerID int64 // first id that no block holds
	producerIDs    bool  // a block was ever given out

	acls   timeline.Map[wire.UUID, acl.ACL]
	scram  timeline.Map[ScramKey, *scram.Credential]
	quotas timeline.Map[quota.Entity, map[string]float64]
	tokens timeline.Map[string, *logrecord.DelegationTokenRecord] // by token id
}

// Empty returns the image before any record.
func Empty() *Image {
	return &Image{
		offset:      -1,
		features:    map[string]int16{},
		brokers:     map[int32]*Broker{},
		controllers: map[int32]*Controller{},
		hosts:       map[int32]host{},
		topics:      timeline.NewMap[wire.UUID, *Topic](timeline.UUID),
		names:       timeline.NewMap[string, *Topic](timeline.String),
		configs:     timeline.NewMap[config.Resource, map[string]string](hashResource),
		similar:     timeline.NewMap[string, []string](timeline.String),
		acls:        timeline.NewMap[wire.UUID, acl.ACL](timeline.UUID),
		scram:       timeline.NewMap[ScramKey, *scram.Credential](hashScramKey),
		quotas:      timeline.NewMap[quota.Entity, map[string]float64](hashEntity),
		tokens:      timeline.NewMap[string, *logrecord.DelegationTokenRecord](timeline.String),
	}
}

func hashResource(r config.Resource) uint64 { return timeline.String(r.Name) + uint64(r.Type) }

// Offset returns the offset of the last record in the image, -1 when there is none, and its leader epoch.
func (i *Image) Offset() (offset int64, epoch int32) { return i.offset, i.epoch }

// Feature returns the finalised level of a feature, 0 when it is not finalised.
func (i *Image) Feature(name string) int16 { return i.features[name] }

// Features returns all finalized levels, and their epoch for ApiVersions. As in Apache Kafka's brokers, the epoch is
// the image's offset, which is -1 for the empty image.
func (i *Image) Features() (levels map[string]int16, epoch int64) { return i.features, i.offset }

// Broker returns the registration of a broker, nil when it is not registered.
func (i *Image) Broker(id int32) *Broker { return i.brokers[id] }

// Brokers returns all registered brokers, fenced ones too, by id.
func (i *Image) Brokers() []*Broker { return byNodeID(i.brokers) }

// Alive reports whether a broker is registered and not fenced. Metadata responses list only such brokers, and count
// replicas on others as offline.
func (i *Image) Alive(id int32) bool {
	b := i.brokers[id]
	return b != nil && !b.Fenced
}

// Controller returns the registration of a controller, nil when it is not registered.
func (i *Image) Controller(id int32) *Controller { return i.controllers[id] }

// Controllers returns all registered controllers by id.
func (i *Image) Controllers() []*Controller { return byNodeID(i.controllers) }

// Topic returns a topic by name, nil when there is none.
func (i *Image) Topic(name string) *Topic {
	t, _ := i.names.Get(name)
	return t
}

// TopicByID returns a topic by id, nil when there is none.
func (i *Image) TopicByID(id wire.UUID) *Topic {
	t, _ := i.topics.Get(id)
	return t
}

// TopicCount is the number of topics.
func (i *Image) TopicCount() int { return i.topics.Len() }

// Topics walks all topics in an order that depends on their names alone (not the alphabet's; see TopicNames).
func (i *Image) Topics() iter.Seq[*Topic] { return valuesOf(i.names) }

// TopicNames returns the names of all topics in alphabetical order.
func (i *Image) TopicNames() []string { return sortedKeys(i.names, strings.Compare) }

// Similar returns the topics whose names equal name once every '.' is taken for '_', name itself included; nil when name
// has neither.
func (i *Image) Similar(name string) []string {
	if !hasCollisionChars(name) {
		return nil
	}
	names, _ := i.similar.Get(unified(name))
	return names
}

func hasCollisionChars(name string) bool { return strings.ContainsAny(name, "._") }

func unified(name string) string { return strings.ReplaceAll(name, ".", "_") }

// Configs returns the dynamic configs of a resource, nil when it has none. Broker "" is the default of all brokers.
func (i *Image) Configs(r config.Resource) map[string]string {
	m, _ := i.configs.Get(r)
	return m
}

// ConfigResources returns the resources that have configs, by type and name.
func (i *Image) ConfigResources() []config.Resource { return sortedKeys(i.configs, compareResources) }

func compareResources(a, b config.Resource) int {
	return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name))
}

// NextProducerID returns the first producer id that no block holds yet.
func (i *Image) NextProducerID() int64 { return i.nextProducerID }
