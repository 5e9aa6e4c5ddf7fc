// Package partition has partitioners, which choose the partition of a record. A producer takes one as an option:
//
//	p, err := producer.New(cl, producer.Partitioner(partition.RoundRobin()))
//
// [Default] is the partitioner of Kafka's Java client. Records with the same key go to the same partition. Records
// without a key fill a batch for one partition, then one for another. [RoundRobin], [Random] and [IgnoreKeys] do not
// look at keys. [Sarama] and [Librdkafka] keep the keys of those clients on their partitions. [Func]
// makes a [Partitioner] from a function.
package partition

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/wire/hash"
)

// Sticky is the result of a Partitioner that leaves the choice to the producer's sticky partitioner. That fills a batch
// for one partition, then one for another.
const Sticky int32 = -1

// Topic is what a Partitioner knows about a topic. Do not change it.
type Topic struct {
	Name string
	// Partitions is the number of partitions.
	Partitions int32
	// Available has the partitions that have a leader, in order. It may be empty during an outage.
	Available []int32
}

// Partitioner chooses the partition of a record. It is called for each record without a partition of its own (Record.To), from many
// goroutines at once, and must be quick. It must not change key and value.
type Partitioner interface {
	// Partition returns a number from 0 to t.Partitions-1, or Sticky.
	Partition(t *Topic, key, value []byte) int32
}

// Func makes a Partitioner from a function.
type Func func(t *Topic, key, value []byte) int32

// Partition calls f.
func (f Func) Partition(t *Topic, key, value []byte) int32 { return f(t, key, value) }

// Default is the partitioner of Kafka's Java client. It chooses the partition from the murmur2 hash of the key, even if
// that partition has no leader at the moment. A record with a nil key is Sticky. An empty key is hashed.
var Default Partitioner = Func(func(t *Topic, key, _ []byte) int32 {
	if key == nil {
		return Sticky
	}
	return hash.Partition(key, t.Partitions)
})

// IgnoreKeys treats every record as one without a key (partitioner.ignore.keys).
var IgnoreKeys Partitioner = Func(func(*Topic, []byte, []byte) int32 { return Sticky })

// Random draws a partition for each record.
var Random Partitioner = Func(func(t *Topic, _, _ []byte) int32 {
	return pick(t, rand.Uint32())
})

// RoundRobin gives each record the next partition in turn (Java's RoundRobinPartitioner).
func RoundRobin() Partitioner { return new(roundRobin) }

type roundRobin struct {
	counters sync.Map // topic name -> *atomic.Uint32
}

func (r *roundRobin) Partition(t *Topic, _, _ []byte) int32 {
	c, ok := r.counters.Load(t.Name)
	if !ok {
		c, _ = r.counters.LoadOrStore(t.Name, new(atomic.Uint32))
	}
	return pick(t, c.(*atomic.Uint32).Add(1)-1)
}

// pick maps n to a partition with a leader, or to any partition if none has one.
func pick(t *Topic, n uint32) int32 {
	if len(t.Available) == 0 {
		return int32(n % uint32(t.Partitions))
	}
	return t.Available[n%uint32(len(t.Available))]
}
