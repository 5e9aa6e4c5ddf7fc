// Package sequences keeps the batches of idempotent producers in order across a reset of the cluster.
//
// A partition accepts any sequence from a producer that it does not know, and a reset makes it forget all producers.
// If a producer's next batch is then refused or lost, a later one would take its place. So all brokers share a Book,
// which outlives resets. It refuses the later batch, as the partition would have done without the reset.
//
// The Book decides until a batch that was appended after the reset is acknowledged. From then on all in-sync replicas
// know the producer. It never refuses a producer that got its id after the last reset.
package sequences

import (
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/record"
)

const (
	// patience is how long a batch is refused while no earlier one arrives. Clients retry in order, so the producer has
	// then given up the earlier ones. Most clients show that at once, with a new epoch.
	patience = time.Minute
	// maxEntries bounds each of the two maps of a Book. A producer that is dropped may go on at any sequence.
	maxEntries   = 1 << 16
	maxTopicName = 249
	none         = int32(-1)
)

// A Batch is what a Book needs to know of a record batch.
type Batch struct {
	key
	epoch       int16
	first, next int32 // its first sequence, and that of the following batch
}

// key has the topic's name, because a reset changes its id.
type key struct {
	producer  int64
	topic     string
	partition int32
}

// BatchOf describes the first batch in records. It returns false unless that is from an idempotent producer.
func BatchOf(topic string, partition int32, records []byte) (Batch, bool) {
	h, err := record.ParseHeader(records)
	if err != nil || !h.HasProducer() {
		return Batch{}, false
	}
	b := Batch{key: key{h.ProducerID, topic, partition}, epoch: h.ProducerEpoch, first: h.BaseSequence,
		next: record.AddSequence(h.LastSequence(), 1)}
	return b, b.first >= 0 && len(topic) <= maxTopicName
}

// A Leader is one leader epoch of a partition. Its log is not truncated, so it remembers each producer that it appends.
type Leader struct {
	Topic wire.UUID
	Epoch int32
}

// entry is the state of one producer in one partition.
type entry struct {
	epoch  int16
	next   int32 // follows the highest acknowledged sequence, or none
	lowest int32 // of the batches that have arrived since a reset and since the last acknowledgement, or none
	sinceReset
}

// sinceReset is the part of an entry that a reset clears.
type sinceReset struct {
	resets   int
	settled  bool   // the in-sync replicas know the producer
	leader   Leader // the last one that has appended a batch, or zero
	appended int32  // the first sequence that leader has appended
	held     int32  // the lowest sequence that Admit has refused since an earlier one arrived, or none
	heldAt   time.Time
}

// A Book remembers where producers are in each partition. The zero value is off. It is safe for concurrent use.
type Book struct {
	on atomic.Bool

	mu     sync.Mutex
	resets int
	floor  int64 // lower producer ids are from before the last reset
	// When recent is full it replaces older, so only unused entries are dropped.
	recent, older map[key]*entry
	topics        oldTopics
}

// TurnOn prepares for resets. A cluster that is never reset does not pay for its Book.
func (k *Book) TurnOn() { k.on.Store(true) }

// On reports whether brokers must call the methods for batches. k may be nil.
func (k *Book) On() bool { return k != nil && k.on.Load() }

// Reset notes that the partitions have forgotten all producers with an id below floor. No broker may be running.
func (k *Book) Reset(floor int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.resets++
	k.floor = floor
}

// Arrived notes a batch before anything can refuse, delay or drop it.
func (k *Book) Arrived(b Batch) {
	k.mu.Lock()
	defer k.mu.Unlock()
	e := k.unsettled(b)
	if e == nil {
		return
	}
	e.lowest = earlier(e.lowest, b.first)
	if before(b.first, e.held) {
		e.held = none
	}
}

// Admit reports whether a leader may pass a batch to its log. If not, it returns the sequence that must come first.
func (k *Book) Admit(b Batch, leader Leader, now time.Time) (awaited int32, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	e := k.unsettled(b)
	if e == nil || e.leader == leader {
		return none, true
	}
	awaited = earlier(e.next, e.lowest)
	switch {
	case !before(awaited, b.first):
		return none, true
	case e.held == none:
		e.held, e.heldAt = b.first, now
	case e.held == b.first && now.Sub(e.heldAt) >= patience:
		e.next, e.lowest = b.first, none
		e.held = none
		return none, true
	}
	return awaited, false
}

// Appended notes that a leader has written a batch that was no duplicate.
func (k *Book) Appended(b Batch, leader Leader) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if e := k.unsettled(b); e != nil && e.leader != leader {
		e.leader, e.appended = leader, b.first
	}
}

// Acknowledged notes that a batch gets a response without an error.
func (k *Book) Acknowledged(b Batch) {
	k.mu.Lock()
	defer k.mu.Unlock()
	e := k.entryOf(b)
	if e == nil {
		return
	}
	if !before(b.next, e.next) {
		e.next = b.next
	}
	e.lowest = none
	// An earlier batch is a duplicate of one in a snapshot. The log still takes any sequence after it.
	if e.leader != (Leader{}) && !before(b.first, e.appended) {
		e.settled = true
	}
}

// unsettled returns the entry of a batch if a reset may have made its partition forget the producer, or else nil.
func (k *Book) unsettled(b Batch) *entry {
	if b.producer >= k.floor {
		return nil
	}
	if e := k.entryOf(b); e != nil && !e.settled {
		return e
	}
	return nil
}

// entryOf returns the entry for the epoch of a batch. It returns nil for an old epoch, which is left to the log.
func (k *Book) entryOf(b Batch) *entry {
	e := k.recent[b.key]
	if e == nil {
		e = k.insert(b)
	}
	if e.resets != k.resets {
		e.sinceReset = sinceReset{resets: k.resets, held: none}
	}
	if b.epoch < e.epoch {
		return nil
	}
	if b.epoch > e.epoch {
		e.epoch, e.lowest = b.epoch, none
		e.next = min(e.next, 0) // a known producer begins each epoch at 0
		e.leader, e.held = Leader{}, none
	}
	return e
}

// insert adds an entry to the recent ones. It takes the older one, if there is one.
func (k *Book) insert(b Batch) *entry {
	e := k.older[b.key]
	if e == nil {
		e = &entry{epoch: b.epoch, next: none, lowest: none, sinceReset: sinceReset{held: none}}
	}
	if k.recent == nil || len(k.recent) == maxEntries {
		k.older, k.recent = k.recent, map[key]*entry{}
	}
	b.topic = strings.Clone(b.topic) // it may point into a request
	k.recent[b.key] = e
	return e
}

// before reports whether a and b are sequences, and a comes first. Sequences wrap from 2^31-1 to 0.
func before(a, b int32) bool {
	distance := (b - a) & math.MaxInt32
	return min(a, b) != none && distance > 0 && distance <= math.MaxInt32/2
}

// earlier returns the earlier of two sequences. Either may be none.
func earlier(a, b int32) int32 {
	if a == none || before(b, a) {
		return b
	}
	return a
}
