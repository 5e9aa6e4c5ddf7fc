package server

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// timeOfDay returns what the clock of this broker shows at a time.
func (b *Broker) timeOfDay(now time.Time) time.Time {
	if b.opts.Skew == nil {
		return now
	}
	return now.Add(b.opts.Skew())
}

// Storage returns the broker's logs.
func (b *Broker) Storage() *storage.Manager { return b.storage }

// hosted returns the partition that a request names if this broker has a replica, and otherwise the error to answer with.
func (b *Broker) hosted(t *topic, index int32) (*partition, errcode.Code) {
	p := t.partition(index)
	switch {
	case p == nil:
		return nil, errcode.UnknownTopicOrPartition
	case p.elsewhere:
		return p, errcode.NotLeaderOrFollower
	case p.log == nil || p.offline.Load():
		return nil, errcode.KafkaStorageError
	}
	return p, errcode.None
}

// leads returns the partition that a request names if this broker leads it in the epoch that the request names (-1 for none), and
// otherwise the error to answer with. Who writes is judged once more where the bytes are written.
func (b *Broker) leads(t *topic, index, epoch int32) (*partition, errcode.Code) {
	p, code := b.hosted(t, index)
	if code == errcode.None {
		code = p.mayRead(epoch, true)
	}
	return p, code
}

// changed wakes everything that waits for a partition: fetches, producers with acks=all, coordinators, and those who await records.
// It is the one event that they all hang on.
func (b *Broker) changed(p *replica.Partition) {
	p.Stir()
	b.waiting.Check(p)
	if !p.Shared() { // what is written is committed already, and the coordinators know
		return
	}
	for _, id := range p.Awaited() {
		c := b.replication.callOf(id)
		c.last.Store(time.Now().UnixNano())
		c.count.Add(1)
		b.waiting.Check(&c.key)
	}
	switch p.Topic {
	case offsetsTopic:
		b.groups.runtime.Committed(p.Key.Index, p.Log.HighWatermark())
	case transactionsTopic:
		b.transactions.runtime.Committed(p.Key.Index, p.Log.HighWatermark())
	case shareStateTopic:
		b.shares.runtime.Committed(p.Key.Index, p.Log.HighWatermark())
	}
}
