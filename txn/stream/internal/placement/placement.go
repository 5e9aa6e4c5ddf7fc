// Package placement works out from a sample of a topic's keys how its producers choose partitions. Kafka records neither
// that, nor how many partitions a topic has had. The package does no I/O.
//
// All partitioners that it knows take a hash of the key modulo the number of partitions. If that number is a multiple
// of n, a key's partition modulo n is therefore the one that it would have among n partitions.
package placement

import (
	"hash/fnv"
	"math"

	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// Sample has the distinct keys of some consecutive records of a partition, in the order of their offsets. None is empty.
type Sample struct {
	Partition int32
	Keys      []string
}

// partitioner returns the partition of a key among some.
type partitioner func(key []byte, among int32) int32

// partitioners are the defaults of Java, librdkafka and sarama, and sarama's two options for the sign of its hash.
var partitioners = []partitioner{
	hash.Partition,
	adapt(partition.Librdkafka),
	adapt(partition.Sarama),
	func(key []byte, among int32) int32 { return hash.ToPositive(fnv1a(key)) % among },
	func(key []byte, among int32) int32 { return int32(fnv1a(key) % uint32(among)) },
}

func adapt(p partition.Partitioner) partitioner {
	return func(key []byte, among int32) int32 { return p.Partition(&partition.Topic{Partitions: among}, key, nil) }
}

func fnv1a(key []byte) uint32 {
	h := fnv.New32a()
	h.Write(key)
	return h.Sum32()
}

// misplaced counts the keys that reach another one of some tasks than the partitioner would choose.
func (place partitioner) misplaced(tasks int32, samples ...Sample) (wrong, of int) {
	for _, s := range samples {
		for _, key := range s.Keys {
			if place([]byte(key), tasks) != s.Partition%tasks {
				wrong++
			}
		}
		of += len(s.Keys)
	}
	return wrong, of
}

// Systematic tells another partitioner, which misplaces about half of the keys or more, from a few stray records.
func Systematic(wrong, of int) bool { return wrong >= 2 && 5*wrong > of }

// evidence returns x, where 1 in 10^x is the chance that so many keys are in the expected partition by accident.
func evidence(keys int, among int32) float64 { return float64(keys) * math.Log10(float64(among)) }

// Fit says how well the best of the known partitioners explains some samples.
type Fit struct {
	Misplaced, Keys int
	Fails           bool // the misplaced keys are more than a few strays
	Sure            bool // the keys are enough to rule out chance
}

// Check reports whether each key of a topic has always reached the same one of some tasks. added are the first keys of
// added partitions. Each of those samples must also fit alone, because only it may show a count that the topic has had
// for a short time.
func Check(tasks int32, newest, added []Sample) Fit {
	best := Fit{Misplaced: math.MaxInt}
	for _, place := range partitioners {
		var fit Fit
		fit.Misplaced, fit.Keys = place.misplaced(tasks, newest...)
		fit.Fails = Systematic(fit.Misplaced, fit.Keys)
		fit.Sure = evidence(fit.Keys, tasks) >= 6
		for _, s := range added {
			wrong, of := place.misplaced(tasks, s)
			fit.Misplaced += wrong
			fit.Keys += of
			fit.Fails = fit.Fails || Systematic(wrong, of)
		}
		if fit.Misplaced < best.Misplaced {
			best = fit
		}
	}
	return best
}
