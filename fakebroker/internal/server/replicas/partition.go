package replicas

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A Partition is a partition that this broker knows of, with or without a local replica. Manager.Changed wakes the
// requests that wait for it.
type Partition struct {
	Topic *Topic
	Index int32
	// Log and Replica are nil if only other brokers have replicas (elsewhere), or if the log could not be opened. They
	// are never nil in a Partition that Hosted or Leader returns without an error.
	Log       *storage.Log
	Replica   *replica.Partition
	elsewhere bool
	// source is the broker that a fetcher copies it from, or image.NoLeader. Only the goroutine that applies images
	// uses it.
	source int32
	// gone is set when the partition is deleted. Waiting requests then end with an error.
	gone atomic.Bool
	// offline is set when its log dir has failed. The partition stays offline until the broker restarts.
	offline atomic.Bool

	Readers Readers
}

// A Topic is a topic of the cluster, with this broker's state for its partitions.
type Topic struct {
	Name       string
	ID         wire.UUID
	partitions []*Partition // by index; fixed once published
	config     *atomic.Pointer[topicConfig]
	traffic    *traffic
}

func newTopic(name string, id wire.UUID, cfg *topicConfig) *Topic {
	t := &Topic{Name: name, ID: id, traffic: new(traffic), config: new(atomic.Pointer[topicConfig])}
	t.config.Store(cfg)
	return t
}

// grown returns a copy with n partitions, so that readers of t are not disturbed. Existing partitions keep pointing to
// the older Topic, which has the same name, id and config.
func (t *Topic) grown(n int) *Topic {
	g := &Topic{Name: t.Name, ID: t.ID, config: t.config, traffic: t.traffic, partitions: make([]*Partition, n)}
	copy(g.partitions, t.partitions)
	return g
}

// isNew reports whether p must be replaced: it is nil, or this broker has gained or lost its replica.
func (p *Partition) isNew(want *image.Partition, node int32) bool {
	return p == nil || p.elsewhere == want.HasReplica(node)
}

// MayRead returns the error code for a read in a leader epoch (-1 for any), or errcode.None. See
// replica.Partition.MayRead.
func (p *Partition) MayRead(epoch int32, leaderOnly bool) errcode.Code {
	switch {
	case p.gone.Load():
		return errcode.UnknownTopicOrPartition
	case p.offline.Load():
		return errcode.KafkaStorageError
	}
	return p.Replica.MayRead(epoch, leaderOnly)
}

// partitionTable finds topics by name or id.
type partitionTable struct {
	mu     sync.RWMutex
	byName map[string]*Topic
	byID   map[wire.UUID]*Topic
}

func newPartitionTable() *partitionTable {
	return &partitionTable{byName: make(map[string]*Topic), byID: make(map[wire.UUID]*Topic)}
}

// Topic returns the topic with a name, or nil.
func (t *partitionTable) Topic(name string) *Topic {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byName[name]
}

// TopicByID returns the topic with an id, or nil.
func (t *partitionTable) TopicByID(id wire.UUID) *Topic {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byID[id]
}

// TopicNames returns the names of all topics, sorted.
func (t *partitionTable) TopicNames() []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Sorted(maps.Keys(t.byName))
}

// hostedPartitions returns the partitions that have a log on this broker, by topic name and index.
func (t *partitionTable) hostedPartitions() (all []*Partition) {
	for _, name := range t.TopicNames() {
		for _, p := range t.Topic(name).all() { // the topic may have been deleted meanwhile
			if p != nil && p.Log != nil {
				all = append(all, p)
			}
		}
	}
	return all
}

func (t *partitionTable) putTopic(tp *Topic) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byName[tp.Name], t.byID[tp.ID] = tp, tp
}

func (t *partitionTable) removeTopic(tp *Topic) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byName, tp.Name)
	delete(t.byID, tp.ID)
}

// all returns the partitions by index. A nil topic has none.
func (t *Topic) all() []*Partition {
	if t == nil {
		return nil
	}
	return t.partitions
}

// Partition returns a partition by index, or nil if there is none. t may be nil.
func (t *Topic) Partition(index int32) *Partition {
	if t == nil || index < 0 || int(index) >= len(t.partitions) {
		return nil
	}
	return t.partitions[index]
}
