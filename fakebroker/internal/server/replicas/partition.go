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

// A partition is a partition of a topic that this broker knows. If it has a replica, package replica decides who may read and
// write, and what is committed. Requests that wait for it are woken by Broker.changed.
type Partition struct {
	Topic *Topic
	Index int32
	// Log is nil when only other brokers have replicas (elsewhere), and when it could not be opened. There is no replica then.
	Log       *storage.Log
	Replica   *replica.Partition
	elsewhere bool
	// source is the broker from which a fetcher copies it, image.NoLeader for none. It belongs to the goroutine that applies images.
	source int32
	// gone is set when the partition was deleted; waiting requests then end with an error.
	gone atomic.Bool
	// offline is set when the log dir has failed. The partition comes back with the next start of the broker.
	offline atomic.Bool
}

// A topic is one topic that this broker has partitions of.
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

// grown returns a copy with room for n partitions: readers of the old one are not disturbed. Partitions keep pointing
// at the topic they were made with, whose name, id and config are the same.
func (t *Topic) grown(n int) *Topic {
	g := &Topic{Name: t.Name, ID: t.ID, config: t.config, traffic: t.traffic, partitions: make([]*Partition, n)}
	copy(g.partitions, t.partitions)
	return g
}

// isNew reports whether a partition has to be made anew here: there is none, or this broker gets a replica, or has none any more.
func (p *Partition) isNew(want *image.Partition, node int32) bool {
	return p == nil || p.elsewhere == want.HasReplica(node)
}

// MayRead judges a request that names a leader epoch, -1 for none; see replica.Partition.
func (p *Partition) MayRead(epoch int32, leaderOnly bool) errcode.Code {
	switch {
	case p.gone.Load():
		return errcode.UnknownTopicOrPartition
	case p.offline.Load():
		return errcode.KafkaStorageError
	}
	return p.Replica.MayRead(epoch, leaderOnly)
}

// partitionTable finds partitions by topic name or id.
type partitionTable struct {
	mu     sync.RWMutex
	byName map[string]*Topic
	byID   map[wire.UUID]*Topic
}

func newPartitionTable() *partitionTable {
	return &partitionTable{byName: make(map[string]*Topic), byID: make(map[wire.UUID]*Topic)}
}

func (t *partitionTable) named(name string) *Topic {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byName[name]
}

func (t *partitionTable) identified(id wire.UUID) *Topic {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byID[id]
}

func (t *partitionTable) names() []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Sorted(maps.Keys(t.byName))
}

func (t *partitionTable) put(tp *Topic) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byName[tp.Name], t.byID[tp.ID] = tp, tp
}

func (t *partitionTable) remove(tp *Topic) {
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

// Partition returns one partition of a topic, nil when this broker does not have it. A nil topic has none.
func (t *Topic) Partition(index int32) *Partition {
	if t == nil || index < 0 || int(index) >= len(t.partitions) {
		return nil
	}
	return t.partitions[index]
}
