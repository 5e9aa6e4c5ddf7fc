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
	sampledOffsets       = 50 // at each end of a partition
	sampleTimeout        = 5 * time.Second
	// maxChance is how likely it may be that keys fit a partitioner by chance.
	maxChance = 1e-4
	// maxChanceOfAll applies instead if all keys of a topic fit: no other partitioner is a better guess then.
	maxChanceOfAll = 1e-2
	// minKeysOfGrown is how many keys must fit a topic that has grown. Each does by chance in at most three cases of four.
	minKeysOfGrown = 32
)

// Placement finds the partitioner that has placed a topic's keys. Its zero value has seen no key.
type Placement struct {
	Partitions int32

	seen map[string]sighting
	hits [len(partitioners)]int // how many of those keys each one sends to their partitions

	isPartial bool // the topic has records that were not read
	pastEnds  bool // Add now gets records from the beginnings of partitions
}

// sighting says where a key was seen.
type sighting struct {
	partitions []int32 // in the order of reading
	isRecent   bool    // the first is from the end of its partition
}

// Add takes a record of the topic.
func (k *Placement) Add(r *consumer.Record) {
	at, isOld := k.seen[string(r.Key)]
	isFull := !isOld && len(k.seen) == maxSampledKeys
	showsNothing := len(r.Key) == 0 || k.Partitions < 2 || slices.Contains(at.partitions, r.Partition)
	if showsNothing || isFull {
		return
	}
	if k.seen == nil {
		k.seen = map[string]sighting{}
	}
	k.seen[string(r.Key)] = sighting{append(at.partitions, r.Partition), at.isRecent || !k.pastEnds}
	for i := range partitioners {
		if !isOld && k.partitionBy(i, r.Key) == r.Partition {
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
	if !k.isPartial && k.hits[k.best()] == len(k.seen) {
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
	for key, at := range k.seen {
		if k.partitionBy(k.best(), []byte(key)) != at.partitions[0] {
			rest.Add(&consumer.Record{Key: []byte(key), Partition: at.partitions[0]})
		}
	}
	return rest.nameWithin(maxChance) != ""
}

// showsOne reports whether the keys show a partitioner, and no second one.
func (k *Placement) showsOne() bool { return k.Name() != "" && !k.isMixed() }

// mayBeJavas reports whether Java's partitioner explains all keys, if the topic may once have had fewer partitions.
func (k *Placement) mayBeJavas() bool {
	fitsAll := func(earlier *partition.Topic) bool {
		for key, at := range k.seen {
			p := at.partitions[0]
			if p != k.partitionBy(0, []byte(key)) && p != partition.Default.Partition(earlier, []byte(key), nil) {
				return false
			}
		}
		return true
	}
	for n := range k.Partitions {
		if fitsAll(&partition.Topic{Partitions: n + 1}) {
			return true
		}
	}
	return false
}

// partitioner keeps the keys of rows where they were seen. Others get the partitioner that Name names, or else Java's.
func (k *Placement) partitioner(rows *Placement) partition.Partitioner {
	if len(k.seen) >= minKeysOfGrown && k.mayBeJavas() { // if the topic has grown, its writers have left the old places
		return partition.Default
	}
	usual, showsOne := 0, k.showsOne()
	if k.Name() != "" {
		usual = k.best()
	}
	kept := map[string]int32{}
	for key, at := range rows.seen {
		p := at.partitions[0]
		// The topic's only writer has left this place if it is from before the topic grew, or was chosen by hand.
		isLeft := showsOne && (!at.isRecent || !IsUsualPartition(&partition.Topic{Partitions: k.Partitions}, []byte(key), p))
		if !isLeft && !slices.Contains(at.partitions, k.partitionBy(usual, []byte(key))) {
			kept[key] = p
		}
	}
	if len(kept) == 0 {
		return partitioners[usual].Partitioner
	}
	return partition.Func(func(t *partition.Topic, key, value []byte) int32 {
		if p, ok := kept[string(key)]; ok {
			return p
		}
		return partitioners[usual].Partition(t, key, value)
	})
}

// samplePlacement reads the last and the first records of some partitions. keys has those that show the partitioner,
// and rows those with a value. After an error, they have what was read.
func (s Source) samplePlacement(ctx context.Context, topic partition.Topic) (keys, rows *Placement, _ error) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	var list []admin.TopicPartition
	for p := range topic.Partitions {
		list = append(list, admin.TopicPartition{Topic: topic.Name, Partition: p})
	}
	logs, _ := facts.Ranges(ctx, admin.New(s.Client).SkipOffline(), admin.Latest, list) // the others will do
	ends, beginnings := map[int32]*span{}, map[int32]*span{}
	isPartial := len(logs) < len(list)
	for _, log := range logs {
		if log.Size() == 0 {
			continue
		}
		isPartial = isPartial || log.Size() > 2*sampledOffsets || len(ends) == maxSampledPartitions
		if len(ends) == maxSampledPartitions {
			break
		}
		last := max(log.Start, log.End-sampledOffsets)
		ends[log.Partition] = &span{last, log.End}
		if log.Start < last {
			beginnings[log.Partition] = &span{log.Start, min(last, log.Start+sampledOffsets)}
		}
	}

	rows, all := &Placement{Partitions: topic.Partitions}, &Placement{Partitions: topic.Partitions}
	add := func(_ consumer.Batch, r consumer.Record) bool {
		all.Add(&r)
		if r.Value != nil {
			rows.Add(&r)
		}
		return true
	}
	err := s.scan(ctx, topic.Name, ends, add, consumer.MaxPartitionBytes(64<<10))
	if err == nil {
		rows.pastEnds = true
		err = s.scan(ctx, topic.Name, beginnings, add, consumer.MaxPartitionBytes(64<<10))
	}
	rows.isPartial = isPartial || err != nil
	all.isPartial = rows.isPartial
	// Tombstones often come from a tool with another partitioner, so they count only if the values show nothing.
	if rows.Name() == "" && all.Name() != "" {
		return all, rows, err
	}
	return rows, rows, err
}
