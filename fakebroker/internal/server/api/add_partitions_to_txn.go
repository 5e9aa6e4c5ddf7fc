package api

import (
	"errors"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleAddPartitionsToTxn makes partitions part of a transaction. Up to version 3 producers ask, about one transaction;
// from version 4 on brokers do, about several, and may ask only whether the partitions are in it (KIP-890).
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
		b.Requests.NeverRespond(r, errors.New("no transactions in AddPartitionsToTxn")) // as in Apache Kafka, which answers after the last one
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
