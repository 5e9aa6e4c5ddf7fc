package records

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"math"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/producer/partition"
)

// keysPerGeneration bounds the memory of a keyOrder to about 30 MB.
const keysPerGeneration = 200_000

// keyOrder finds the keys of a merge that may end with an old value. That needs a key in two partitions, and times
// that are equal or out of order.
type keyOrder struct {
	topic partition.Topic
	seed  maphash.Seed

	// The last record of each recent key, by its hash. When recent is full, it replaces older.
	recent, older map[uint64]keyPlace
	forgotten     int64 // the latest time that has left older

	doubts    int
	example   position
	unchecked bool // a record was so late that its key may have been forgotten
}

type keyPlace struct {
	partition int32
	millis    int64
}

func newKeyOrder(partitions int) *keyOrder {
	return &keyOrder{topic: partition.Topic{Partitions: int32(partitions)}, seed: maphash.MakeSeed(),
		recent: map[uint64]keyPlace{}, forgotten: math.MinInt64}
}

// add takes the records in the order in which they are written.
func (o *keyOrder) add(r *consumer.Record) {
	hash, place := maphash.Bytes(o.seed, r.Key), keyPlace{r.Partition, r.Timestamp.UnixMilli()}
	last, known := o.recent[hash]
	if !known {
		last, known = o.older[hash]
	}
	switch {
	case !known:
		o.unchecked = o.unchecked || place.millis <= o.forgotten
	case last.partition != r.Partition && (place.millis <= last.millis || o.leavesItsPartition(r, last.partition)):
		o.doubts++
		o.example = cmp.Or(o.example, placeOf(r))
	}

	if len(o.recent) >= keysPerGeneration {
		for _, old := range o.older {
			o.forgotten = max(o.forgotten, old.millis)
		}
		o.recent, o.older = map[uint64]keyPlace{}, o.recent
	}
	o.recent[hash] = place
}

// leavesItsPartition reports whether a record follows one in the partition that producers now choose for its key.
// Then that one was probably written later, with a clock that was behind.
func (o *keyOrder) leavesItsPartition(r *consumer.Record, previous int32) bool {
	return partition.Default.Partition(&o.topic, r.Key, nil) == previous &&
		partition.Librdkafka.Partition(&o.topic, r.Key, nil) != r.Partition
}

// check returns an error if a key is known to be in doubt, unless that is allowed.
func (o *keyOrder) check(io cli.Streams, allowed bool) error {
	doubt := fmt.Sprintf("up to %s may end with an old value, such as that of %v: it is in two partitions of the "+
		"source, and its times do not show which record is the last", cli.Count(o.doubts, "key"), o.example)
	switch {
	case o.doubts > 0 && !allowed:
		return fmt.Errorf("all records are written, but %s. --allow-loss accepts that", doubt)
	case o.doubts > 0:
		io.Notef("warning: %s", doubt)
	case o.unchecked && o.topic.Partitions > 1:
		io.Notef("warning: the times of the source are far out of order, " +
			"so a key that is in two of its partitions may end with an old value")
	}
	return nil
}
