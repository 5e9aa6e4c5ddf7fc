package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleAddOffsetsToTxn adds a group's partition of __consumer_offsets to a transaction.
func handleAddOffsetsToTxn(b *Broker, r *request.Request) {
	req := r.Body.(*message.AddOffsetsToTxnRequest)
	body := transaction.AddPartitions{
		ID:         req.TransactionalId,
		Producer:   transaction.Producer{ID: req.ProducerId, Epoch: req.ProducerEpoch},
		Partitions: []transaction.TopicPartition{{Topic: cluster.OffsetsTopic, Partition: b.Groups.PartitionOf(req.GroupId)}},
	}
	b.Transactions.Submit(body.ID, body, func(_ any, code errcode.Code) {
		if r.Version < 2 {
			code = errresp.FencedForOldClient(code)
		}
		r.Respond(&message.AddOffsetsToTxnResponse{ErrorCode: int16(code)})
	})
}
