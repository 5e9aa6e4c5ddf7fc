package cluster

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire"
)

// Metadata is a node's view of the cluster: the metadata image that handlers read, and the configs in effect. It
// is Kafka's MetadataCache. Any goroutine may read it.
type Metadata struct {
	NodeID int32
	// ClusterID is set before the node serves. It is empty on a controller that belongs to no cluster yet.
	ClusterID string

	config      atomic.Pointer[config.Layers]
	image       atomic.Pointer[image.Image]
	brokerEpoch atomic.Int64
}

// NewMetadata returns a view with the static configs and an empty image.
func NewMetadata(nodeID int32, static *config.Layers) *Metadata {
	m := &Metadata{NodeID: nodeID}
	m.config.Store(static)
	m.image.Store(image.Empty())
	return m
}

// Publish makes an image visible to handlers. A broker calls it after its partitions have applied the image.
func (m *Metadata) Publish(img *image.Image) { m.image.Store(img) }

// ApplyConfigs puts the dynamic broker configs of an image into effect: this node's, and the cluster-wide defaults.
func (m *Metadata) ApplyConfigs(img *image.Image) {
	own := config.Resource{Type: config.BrokerResource, Name: m.NodeName()}
	m.config.Store(m.Config().With(img.Configs(own), img.Configs(config.Resource{Type: config.BrokerResource})))
}

// BrokerEpoch returns the epoch of this broker's registration. It is 0 until the first image has been applied, and
// coordinators may already be running by then.
func (m *Metadata) BrokerEpoch() int64 { return m.brokerEpoch.Load() }

// SetBrokerEpoch stores the epoch that BrokerEpoch returns.
func (m *Metadata) SetBrokerEpoch(epoch int64) { m.brokerEpoch.Store(epoch) }

// Image returns the last published metadata image. It is immutable.
func (m *Metadata) Image() *image.Image { return m.image.Load() }

// Config returns the configs in effect: the server properties, overridden by dynamic configs. The result is immutable.
func (m *Metadata) Config() *config.Layers { return m.config.Load() }

// NodeName returns the node id as text: the name of its config resource, and its label in metrics.
func (m *Metadata) NodeName() string { return strconv.Itoa(int(m.NodeID)) }

// Millis returns a config that is given in milliseconds.
func (m *Metadata) Millis(name string) time.Duration {
	return m.Config().Millis(name)
}

// TopicName returns the name of a topic that a request gives by name or by id. It returns false for an unknown id. That
// needs no authorization: the client learns only that the id is unknown.
func (m *Metadata) TopicName(byID bool, name string, id wire.UUID) (string, bool) {
	if !byID {
		return name, true
	}
	if t := m.Image().TopicByID(id); t != nil {
		return t.Name, true
	}
	return "", false
}

// TokenKey returns delegation.token.secret.key. If it is empty, delegation tokens are disabled.
func (m *Metadata) TokenKey() string { return m.Config().String("delegation.token.secret.key") }

// VerifiesTransactions reports whether a leader checks with the coordinator before it appends a transaction's first
// batch. The config is dynamic. Requests that add the partition implicitly go to the coordinator in any case.
func (m *Metadata) VerifiesTransactions() bool {
	return m.Config().Bool("transaction.partition.verification.enable")
}

// LeaderOf returns the leader of a partition in an image, and whether the partition exists.
func LeaderOf(img *image.Image, p transaction.TopicPartition) (leader int32, exists bool) {
	if part := img.Topic(p.Topic).Partition(p.Partition); part != nil {
		return part.Leader, true
	}
	return image.NoLeader, false
}
