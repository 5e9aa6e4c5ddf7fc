package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleInitProducerId returns a producer id and epoch. An idempotent producer gets a new id from this broker's block.
// A transactional producer gets its id from the coordinator, which also ends any transaction that an older producer
// left open.
func handleInitProducerId(b *Broker, r *request.Request) {
	req := r.Body.(*message.InitProducerIdRequest)
	respond := func(p transaction.Producer, code errcode.Code) {
		if r.Version < 4 {
			code = errresp.FencedForOldClient(code)
		}
		resp := message.NewInitProducerIdResponse()
		resp.ErrorCode = int16(code)
		resp.ProducerId = p.ID
		resp.ProducerEpoch = p.Epoch
		r.Respond(resp)
	}
	expected := transaction.Producer{ID: req.ProducerId, Epoch: req.ProducerEpoch}
	switch {
	case (expected.ID == transaction.NoProducer.ID) != (expected.Epoch == transaction.NoProducer.Epoch):
		respond(transaction.NoProducer, errcode.InvalidRequest)
		return
	case req.TransactionalId == nil:
		b.ProducerIDs.Next(func(id int64, code errcode.Code) {
			if code != errcode.None {
				respond(transaction.NoProducer, code)
				return
			}
			respond(transaction.Producer{ID: id}, errcode.None)
		})
		return
	}
	body := transaction.InitProducerID{ID: *req.TransactionalId, TimeoutMs: req.TransactionTimeoutMs, Expected: expected,
		TwoPhase: req.Enable2Pc, KeepPrepared: req.KeepPreparedTxn, NewProducerID: transaction.NoProducer.ID}
	if code := body.Check(b.Config()); code != errcode.None {
		respond(transaction.NoProducer, code)
		return
	}
	b.Transactions.Submit(body.ID, body, func(result any, code errcode.Code) {
		p, ok := result.(transaction.Producer)
		if !ok {
			p = transaction.NoProducer
		}
		respond(p, code)
	})
}
