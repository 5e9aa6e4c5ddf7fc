package api

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/sequences"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// appendInOrder calls write, unless the batch would overtake one that its producer has sent across a reset.
func (b *Broker) appendInOrder(t *replicas.Topic, p *replicas.Partition, pd *message.PartitionProduceData,
	epoch int32, now time.Time, write func(epoch int32) (storage.AppendInfo, error)) (storage.AppendInfo, error) {
	if !b.Sequences.On() {
		return write(epoch)
	}
	batch, ok := sequences.BatchOf(t.Name, pd.Index, pd.Records)
	if !ok {
		return write(epoch)
	}
	leader := sequences.Leader{Topic: t.ID, Epoch: epoch}
	if awaited, ok := b.Sequences.Admit(batch, leader, now); !ok {
		err := &storage.Error{Code: errcode.OutOfOrderSequenceNumber,
			Message: fmt.Sprintf("after the reset, the producer must go on at sequence %d", awaited)}
		return storage.AppendInfo{LogStartOffset: p.Log.LogStartOffset()}, err
	}
	info, err := write(epoch)
	if err == nil && !info.Duplicate {
		b.Sequences.Appended(batch, leader)
	}
	return info, err
}
