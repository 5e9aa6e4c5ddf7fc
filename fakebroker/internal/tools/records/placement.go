package records

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/producer/partition"
)

// partitioners are the defaults of the common clients. The first is ours.
var partitioners = [...]struct {
	name string
	partition.Partitioner
}{{"java", partition.Default}, {"librdkafka", partition.Librdkafka}, {"sarama", partition.Sarama}}

// PartitionerNamed returns the default partitioner of java, librdkafka or sarama, and nil for another name.
func PartitionerNamed(name string) partition.Partitioner {
	for _, by := range partitioners {
		if by.name == name {
			return by.Partitioner
		}
	}
	return nil
}

// IsUsualPartition reports whether a common client sends a key to partition p.
func IsUsualPartition(topic *partition.Topic, key []byte, p int32) bool {
	for _, by := range partitioners {
		if by.Partition(topic, key, nil) == p {
			return true
		}
	}
	return false
}

const (
	maxSampledKeys       = 1000
	maxSampledPartitions = 8
	sampledOffsets       = 50 // at the end of each partition
	sampleTimeout        = 5 * time.Second
	// maxChance is how likely it may be that keys fit a partitioner by chance.
	maxChance = 1e-4
)

// Placement finds the partitioner that has placed a topic's keys. Its zero value has seen no key.
type Placement struct {
	Partitions int32

	seen map[string]bool
	hits [len(partitioners)]int // how many of those keys each one sends to their partitions
}

// Add takes a record of the topic.
func (k *Placement) Add(r *consumer.Record) {
	isNew := len(r.Key) > 0 && !k.seen[string(r.Key)]
	if !isNew || k.Partitions < 2 || len(k.seen) == maxSampledKeys {
		return
	}
	if k.seen == nil {
		k.seen = map[string]bool{}
	}
	k.seen[string(r.Key)] = true
	for i, by := range partitioners {
		if by.Partition(&partition.Topic{Partitions: k.Partitions}, r.Key, nil) == r.Partition {
			k.hits[i]++
		}
	}
}

// best returns the index of the partitioner that fits the most keys.
func (k *Placement) best() int { return slices.Index(k.hits[:], slices.Max(k.hits[:])) }

// Name returns the name of the partitioner, or "" if the keys do not show it. Not all keys have to fit: some were
// placed by hand, or before the topic got more partitions.
func (k *Placement) Name() string {
	hits, keys := float64(k.hits[k.best()]), float64(len(k.seen))
	expected := keys / float64(k.Partitions)
	if keys == 0 || hits <= expected {
		return ""
	}
	// This is Chernoff's bound for the chance of so many hits.
	exponent := hits * math.Log(hits/expected)
	if misses := keys - hits; misses > 0 {
		exponent += misses * math.Log(misses/(keys-expected))
	}
	if math.Exp(-exponent) >= maxChance {
		return ""
	}
	return partitioners[k.best()].name
}

// partitioner returns the one that Name names. With too few keys for that, those that were seen stay in their
// partitions if one client explains them all, and other keys get Java's.
func (k *Placement) partitioner() partition.Partitioner {
	best := k.best()
	switch {
	case k.Name() != "":
		return partitioners[best].Partitioner
	case best == 0 || k.hits[best] < len(k.seen):
		return partition.Default
	}
	return partition.Func(func(t *partition.Topic, key, value []byte) int32 {
		if k.seen[string(key)] {
			return partitioners[best].Partition(t, key, value)
		}
		return partition.Default.Partition(t, key, value)
	})
}

// samplePlacement reads the last records of some partitions. After an error, the result has the keys that it has read.
func (s Source) samplePlacement(ctx context.Context, topic partition.Topic) (*Placement, error) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	var list []admin.TopicPartition
	for p := range topic.Partitions {
		list = append(list, admin.TopicPartition{Topic: topic.Name, Partition: p})
	}
	logs, _ := facts.Ranges(ctx, admin.New(s.Client).SkipOffline(), admin.Latest, list) // the others will do
	spans := map[int32]*span{}
	for _, log := range logs {
		if log.Size() > 0 && len(spans) < maxSampledPartitions {
			spans[log.Partition] = &span{max(log.Start, log.End-sampledOffsets), log.End}
		}
	}

	values, all := &Placement{Partitions: topic.Partitions}, &Placement{Partitions: topic.Partitions}
	err := s.scan(ctx, topic.Name, spans, func(_ consumer.Batch, r consumer.Record) bool {
		all.Add(&r)
		if r.Value != nil {
			values.Add(&r)
		}
		return true
	}, consumer.MaxPartitionBytes(64<<10))
	// Tombstones often come from a tool with another partitioner, so they count only if the values show nothing.
	if values.Name() == "" && all.Name() != "" {
		return all, err
	}
	return values, err
}
