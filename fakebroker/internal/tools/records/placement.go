package records

import (
	"cmp"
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
	sampledOffsets       = 50 // at each end of a partition
	sampleTimeout        = 5 * time.Second
	// maxChance is how likely it may be that keys fit a partitioner by chance.
	maxChance = 1e-4
	// maxChanceOfAll applies instead if all sampled keys fit: no other partitioner is a better guess then.
	maxChanceOfAll = 1e-2
)

// Placement finds the partitioner that has placed a topic's keys. Its zero value has seen no key.
type Placement struct {
	Partitions int32

	seen map[placedKey]bool
	hits [len(partitioners)]int // how many of those keys each one sends to their partitions
}

// placedKey is a key in a partition. A key that is in two counts twice, so the order of reading does not matter.
type placedKey struct {
	key       string
	partition int32
}

// Add takes a record of the topic.
func (k *Placement) Add(r *consumer.Record) {
	at := placedKey{string(r.Key), r.Partition}
	showsNothing := len(r.Key) == 0 || k.Partitions < 2 || k.seen[at]
	if showsNothing || len(k.seen) == maxSampledKeys {
		return
	}
	if k.seen == nil {
		k.seen = map[placedKey]bool{}
	}
	k.seen[at] = true
	for i := range partitioners {
		if k.partitionBy(i, r.Key) == r.Partition {
			k.hits[i]++
		}
	}
}

// partitionBy returns the partition to which the partitioner with an index sends a key.
func (k *Placement) partitionBy(i int, key []byte) int32 {
	return partitioners[i].Partition(&partition.Topic{Partitions: k.Partitions}, key, nil)
}

// best returns the index of the partitioner that fits the most keys.
func (k *Placement) best() int { return slices.Index(k.hits[:], slices.Max(k.hits[:])) }

// Name returns the name of the partitioner, or "" if the keys do not show it. Not all keys have to fit: some were
// placed by hand, or before the topic got more partitions.
func (k *Placement) Name() string {
	if k.hits[k.best()] == len(k.seen) {
		return k.nameWithin(maxChanceOfAll)
	}
	return k.nameWithin(maxChance)
}

// nameWithin returns the name of the best partitioner, or "" if its hits have at least that chance of being luck.
func (k *Placement) nameWithin(chance float64) string {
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
	if math.Exp(-exponent) >= chance {
		return ""
	}
	return partitioners[k.best()].name
}

// isMixed reports whether the keys that do not fit the best partitioner show a second one.
func (k *Placement) isMixed() bool {
	rest := Placement{Partitions: k.Partitions}
	for at := range k.seen {
		if k.partitionBy(k.best(), []byte(at.key)) != at.partition {
			rest.Add(&consumer.Record{Key: []byte(at.key), Partition: at.partition})
		}
	}
	return rest.nameWithin(maxChance) != ""
}

// showsOne reports whether the keys show a partitioner, and no second one.
func (k *Placement) showsOne() bool { return k.Name() != "" && !k.isMixed() }

// fitsJava reports whether Java's partitioner explains all keys, however few they are.
func (k *Placement) fitsJava() bool { return k.hits[0] == len(k.seen) }

// fitsAll returns the name of the first partitioner that does so, or "".
func (k *Placement) fitsAll() string {
	if best := k.best(); k.hits[best] == len(k.seen) {
		return partitioners[best].name
	}
	return ""
}

// keySample is what the last and the first records of a topic's partitions show.
type keySample struct {
	values, all Placement // without and with the tombstones
	newest      map[placedKey]sampledRecord
}

type sampledRecord struct {
	offset   int64
	hasValue bool
}

func (s *keySample) add(_ consumer.Batch, r consumer.Record) bool {
	s.all.Add(&r)
	if r.Value != nil {
		s.values.Add(&r)
	}
	if at := (placedKey{string(r.Key), r.Partition}); r.Offset >= s.newest[at].offset {
		s.newest[at] = sampledRecord{r.Offset, r.Value != nil}
	}
	return true
}

// placement counts tombstones only if the values show nothing. They often come from a tool with another partitioner.
func (s *keySample) placement() *Placement {
	if s.values.Name() == "" && s.all.Name() != "" {
		return &s.all
	}
	return &s.values
}

// rows returns the partitions in which each key has a value that no tombstone follows.
func (s *keySample) rows() map[string][]int32 {
	rows := map[string][]int32{}
	for at, r := range s.newest {
		if r.hasValue {
			rows[at.key] = append(rows[at.key], at.partition)
		}
	}
	for _, partitions := range rows {
		slices.Sort(partitions)
	}
	return rows
}

// sampleKeys reads both ends of some partitions. After an error, the sample has what was read.
func (s Source) sampleKeys(ctx context.Context, topic partition.Topic) (*keySample, error) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	var list []admin.TopicPartition
	for p := range topic.Partitions {
		list = append(list, admin.TopicPartition{Topic: topic.Name, Partition: p})
	}
	logs, offline := facts.Ranges(ctx, admin.New(s.Client).SkipOffline(), admin.Latest, list) // the others will do
	ends, beginnings := map[int32]*span{}, map[int32]*span{}
	for _, log := range logs {
		if log.Size() <= 0 { // empty, or without a leader
			continue
		}
		if len(ends) == maxSampledPartitions {
			break
		}
		last := max(log.Start, log.End-sampledOffsets)
		ends[log.Partition] = &span{last, log.End}
		if log.Start < last {
			beginnings[log.Partition] = &span{log.Start, min(last, log.Start+sampledOffsets)}
		}
	}

	empty := Placement{Partitions: topic.Partitions}
	sample := &keySample{empty, empty, map[placedKey]sampledRecord{}}
	err := s.scan(ctx, topic.Name, ends, sample.add, consumer.MaxPartitionBytes(64<<10))
	if err == nil {
		err = s.scan(ctx, topic.Name, beginnings, sample.add, consumer.MaxPartitionBytes(64<<10))
	}
	return sample, cmp.Or(err, offline)
}
