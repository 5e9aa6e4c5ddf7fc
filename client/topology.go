package client

import (
	"net"
	"sort"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/cowmap"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Node is a broker, as the metadata describes it.
type Node struct {
	ID   int32
	Host string
	Port int32
	Rack string // empty when the broker has none
}

// Addr returns host:port, with brackets around an IPv6 host.
func (n Node) Addr() string { return net.JoinHostPort(n.Host, strconv.Itoa(int(n.Port))) }

// Partition is the metadata of one partition. Leader is -1 while the partition has no leader. LeaderEpoch is -1 if the
// broker is too old to report it (Metadata before version 7).
type Partition struct {
	ID          int32
	Leader      int32
	LeaderEpoch int32
	Replicas    []int32
	ISR         []int32
	Offline     []int32
	Err         errcode.Code // such as LEADER_NOT_AVAILABLE; None if there is no error

	hinted  bool     // LeaderEpoch is from a Produce or Fetch response, whose older versions have no topic id
	dispute *dispute // nil unless the last response named a lower epoch
}

// Topic is the metadata of one topic. ID is zero when the broker is too old for topic ids (before 2.8). Partitions are
// sorted by id and Partitions[i].ID == i unless the broker omitted some partitions.
type Topic struct {
	Name       string
	ID         wire.UUID
	Err        errcode.Code // such as UNKNOWN_TOPIC_OR_PARTITION or TOPIC_AUTHORIZATION_FAILED; None if there is no error
	Internal   bool
	Partitions []Partition
}

// Partition returns the partition with that id, or nil if the metadata has no such partition.
func (t *Topic) Partition(id int32) *Partition {
	if t == nil || id < 0 {
		return nil
	}
	if int(id) < len(t.Partitions) && t.Partitions[id].ID == id {
		return &t.Partitions[id]
	}
	for i := range t.Partitions {
		if t.Partitions[i].ID == id {
			return &t.Partitions[i]
		}
	}
	return nil
}

// Topology is a snapshot of the cluster's metadata. It is immutable: each update creates a new Topology. Do not modify
// it.
type Topology struct {
	ClusterID  string // empty if the broker does not report it (before 0.10.1)
	Controller int32  // broker id of the controller according to the metadata; -1 if unknown
	Brokers    map[int32]Node
	At         time.Time // when the latest Metadata response arrived; zero until the first one
	Version    int64     // grows by one with every change

	topics cowmap.Map[string, Topic]
	ids    cowmap.Map[wire.UUID, Topic]

	received []string // the topics of the latest response
	partial  bool     // that was not a refresh of all topics, and only received differs from the previous version

	disputed bool // the latest response had a lower leader epoch than the known one, for a topic with an id
}

// newTopology returns the empty topology that a client starts with.
func newTopology() *Topology { return &Topology{Controller: -1} }

// Topic returns the topic of that name, or nil if the client has no metadata for it.
func (t *Topology) Topic(name string) *Topic { return t.topics.Get(name) }

// TopicByID returns the topic with that id, or nil.
func (t *Topology) TopicByID(id wire.UUID) *Topic { return t.ids.Get(id) }

// Topics returns the known topics, sorted by name.
func (t *Topology) Topics() []*Topic {
	out := []*Topic{}
	for _, topic := range t.topics.All() {
		out = append(out, topic)
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Name < out[j].Name })
	return out
}

// Nodes returns the brokers, sorted by id.
func (t *Topology) Nodes() []Node {
	out := make([]Node, 0, len(t.Brokers))
	for _, n := range t.Brokers {
		out = append(out, n)
	}
	sort.Slice(out, func(i, j int) bool { return out[i].ID < out[j].ID })
	return out
}

// Leader returns the leader of a partition and its leader epoch. ok is false if the topic or partition is unknown, or
// if the partition currently has no leader.
func (t *Topology) Leader(topic string, partition int32) (broker, epoch int32, ok bool) {
	p := t.topics.Get(topic).Partition(partition)
	if p == nil || p.Leader < 0 {
		return -1, -1, false
	}
	return p.Leader, p.LeaderEpoch, true
}
