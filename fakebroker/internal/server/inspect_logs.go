package server

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// A HangingTransaction is open in a partition, but unknown to every transaction coordinator.
type HangingTransaction struct {
	ProducerID    int64
	ProducerEpoch int16
	StartOffset   int64 // of its only record
}

// HangTransaction appends a transactional record of a new producer without involving a coordinator, so the transaction
// never ends. Brokers could do that by accident before KIP-890. since is the record's timestamp, from which tools
// compute its age.
func (b *Broker) HangTransaction(ctx context.Context, topic string, index int32, since time.Time) (HangingTransaction,
	error) {
	fail := func(err error) (HangingTransaction, error) {
		return HangingTransaction{}, fmt.Errorf("hang a transaction in %s-%d: %w", topic, index, err)
	}
	if image.Internal(topic) {
		return fail(fmt.Errorf("%w: a coordinator keeps its state there", errcode.InvalidTopicException))
	}
	p, code := b.replicas.Leader(b.replicas.Topic(topic), index, -1)
	if code != errcode.None {
		return fail(code)
	}
	id, err := b.producerIDs.Allocate(ctx)
	if err != nil {
		return fail(err)
	}
	r := record.NewBuilder(nil)
	r.Append(since.UnixMilli(), []byte("hanging"), []byte("hanging"), nil)
	batch := r.Seal(record.Stamp{ProducerID: id, Transactional: true})
	info, err := p.Replica.Append(time.Now(), false, func(epoch int32) (storage.AppendInfo, error) {
		return p.Log.AppendTransactional(batch, epoch, storage.FromClient, storage.Verification{}, time.Now())
	})
	if err != nil {
		return fail(err)
	}
	return HangingTransaction{ProducerID: id, StartOffset: info.FirstOffset}, nil
}

// Log returns the log of a partition, if this broker has a replica.
func (b *Broker) Log(topic string, index int32) (*storage.Log, bool) {
	return b.replicas.Log(topic, index)
}

// Readers returns how many connections with a client id have fetched a partition here after a time, and last at an
// offset that the log still has. A fetch session reads no idle partition, so each call makes the next fetches read all.
func (b *Broker) Readers(topic string, index int32, clientID string, after time.Time) int {
	b.fetch.Invalidate()
	p := b.replicas.Topic(topic).Partition(index)
	if p == nil || p.Log == nil {
		return 0
	}
	return p.Readers.Count(clientID, after, p.Log.LogStartOffset())
}

// LostReader reports whether a connection with a client id has fetched a partition here after a time, and has ended.
func (b *Broker) LostReader(topic string, index int32, clientID string, after time.Time) bool {
	p := b.replicas.Topic(topic).Partition(index)
	return p != nil && slices.ContainsFunc(p.Readers.Last(), func(r replicas.Read) bool {
		return r.ClientID == clientID && r.Arrived.After(after) && r.Conn.Ended()
	})
}

// caughtUp has an entry for each connection of a consumer. It is true if all its last fetches were at the end of the
// log, so that none of them can still get a record.
func (b *Broker) caughtUp() map[*network.Peer]bool {
	all := map[*network.Peer]bool{}
	for t := range b.Image().Topics() {
		for index := range t.Count() {
			p := b.replicas.Topic(t.Name).Partition(index)
			if p == nil || p.Log == nil || t.Partition(index).Leader != b.meta.NodeID {
				continue
			}
			for _, read := range p.Readers.Last() {
				others, seen := all[read.Conn]
				all[read.Conn] = (others || !seen) && read.Offset >= p.Log.LogEndOffset()
			}
		}
	}
	return all
}
