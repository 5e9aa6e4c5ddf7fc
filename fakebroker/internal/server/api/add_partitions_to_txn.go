package api

import (
	"errors"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleAddPartitionsToTxn adds partitions to a transaction. Up to version 3, producers send it for one transaction.
// From version 4, brokers send it for several, and may only verify that the partitions were added (KIP-890).
func handleAddPartitionsToTxn(b *Broker, r *request.Request) {
	req := r.Body.(*message.AddPartitionsToTxnRequest)
	resp := message.NewAddPartitionsToTxnResponse()
	if r.Version < 4 {
		t := message.AddPartitionsToTxnTransaction{TransactionalId: req.V3AndBelowTransactionalId, ProducerId: req.V3AndBelowProducerId,
			ProducerEpoch: req.V3AndBelowProducerEpoch, Topics: req.V3AndBelowTopics}
		b.Transactions.AddPartitions(&t, r.Version, func(results []message.AddPartitionsToTxnTopicResult) {
			resp.ResultsByTopicV3AndBelow = results
			r.Respond(resp)
		})
		return
	}
	if len(req.Transactions) == 0 {
		// Kafka responds after the last transaction, so never.
		b.Requests.NeverRespond(r, errors.New("no transactions in AddPartitionsToTxn"))
		return
	}
	resp.ResultsByTransaction = make([]message.AddPartitionsToTxnResult, len(req.Transactions))
	async.Gather(len(req.Transactions), func(i int, done func()) {
		t, out := &req.Transactions[i], &resp.ResultsByTransaction[i]
		out.TransactionalId = t.TransactionalId
		b.Transactions.AddPartitions(t, r.Version, func(results []message.AddPartitionsToTxnTopicResult) {
			out.TopicResults = results
			done()
		})
	}, func() { r.Respond(resp) })
}
