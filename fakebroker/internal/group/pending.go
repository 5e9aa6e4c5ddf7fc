package group

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
)

// pending holds a group's offsets in open transactions, by producer id. The transaction's marker commits or drops them.
// The zero value is empty.
type pending struct {
	byProducer map[int64]*offsets
	open       map[TopicPartition]int // number of open transactions for each partition
}

// has reports whether an open transaction has an offset for a partition.
func (p *pending) has(topic string, partition int32) bool {
	return p.open[TopicPartition{topic, partition}] > 0
}

func (p *pending) empty() bool { return len(p.open) == 0 }

func (p *pending) put(producer int64, topic string, partition int32, c committed) {
	if p.byProducer == nil {
		p.byProducer, p.open = make(map[int64]*offsets), make(map[TopicPartition]int)
	}
	o := p.byProducer[producer]
	if o == nil {
		o = new(offsets)
		p.byProducer[producer] = o
	}
	if _, again := o.get(topic, partition); !again {
		p.open[TopicPartition{topic, partition}]++
	}
	o.put(topic, partition, c)
}

// drop removes a partition's offset from all open transactions.
func (p *pending) drop(topic string, partition int32) {
	if !p.has(topic, partition) {
		return
	}
	for _, o := range p.byProducer {
		o.remove(topic, partition)
	}
	delete(p.open, TopicPartition{topic, partition})
}

// end removes and returns the pending offsets of a producer.
func (p *pending) end(producer int64) *offsets {
	o := p.byProducer[producer]
	delete(p.byProducer, producer)
	if o == nil {
		return nil
	}
	for topic, partitions := range o.byTopic {
		for partition := range partitions {
			tp := TopicPartition{topic, partition}
			p.open[tp]--
			if p.open[tp] == 0 {
				delete(p.open, tp)
			}
		}
	}
	return o
}

// partitions returns the partitions with pending offsets, sorted.
func (p *pending) partitions() []TopicPartition {
	return slices.SortedFunc(maps.Keys(p.open), TopicPartition.compare)
}

// ReplayTxn implements coordinator.TxnShard. Only offsets are transactional. Any other record, including a tombstone,
// takes effect at once, as in Apache Kafka.
func (m *Machine) ReplayTxn(offset int64, producerID int64, key, value logrecord.Record) error {
	k, ok := key.(*logrecord.OffsetCommitKey)
	v, _ := value.(*logrecord.OffsetCommitValue)
	if !ok || v == nil {
		return m.Replay(offset, key, value)
	}
	g := m.offsetGroup(k.Group)
	g.pending.put(producerID, k.Topic, k.Partition, newCommitted(offset, v))
	if m.txns[producerID] == nil {
		m.txns[producerID] = make(map[string]bool)
	}
	m.txns[producerID][k.Group] = true
	return nil
}

// EndTxn implements coordinator.TxnShard. If a plain commit followed the transactional one in the log, the plain one
// stays. The later record always wins, so that compaction cannot change the outcome.
func (m *Machine) EndTxn(_, producerID int64, commit bool) error {
	for _, id := range slices.Sorted(maps.Keys(m.txns[producerID])) {
		g := m.groups[id]
		if g == nil {
			continue
		}
		o := g.pending.end(producerID)
		if o != nil && commit {
			g.offsets.merge(o)
		}
		m.forget(g)
		if m.loaded {
			m.o.Changed(id)
		}
	}
	delete(m.txns, producerID)
	return nil
}

func (o *offsets) merge(newer *offsets) {
	for topic, partitions := range newer.byTopic {
		for partition, c := range partitions {
			if old, ok := o.get(topic, partition); !ok || old.record < c.record {
				o.put(topic, partition, c)
			}
		}
	}
}
