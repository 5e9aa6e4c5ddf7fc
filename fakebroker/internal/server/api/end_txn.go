package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleEndTxn commits or aborts a transaction. It responds once the outcome is stored, before the markers are written.
// From version 5 it bumps the producer epoch and returns the new one (KIP-890).
func handleEndTxn(b *Broker, r *request.Request) {
	req := r.Body.(*message.EndTxnRequest)
	body := transaction.EndTxn{ID: req.TransactionalId, Producer: transaction.Producer{ID: req.ProducerId, Epoch: req.ProducerEpoch},
		Commit: req.Committed, NewProducerID: transaction.NoProducer.ID}
	if r.Version >= 5 {
		body.Version = 2
	}
	b.Transactions.Submit(body.ID, body, func(result any, code errcode.Code) {
		if r.Version < 2 {
			code = errresp.FencedForOldClient(code)
		}
		resp := message.NewEndTxnResponse()
		resp.ErrorCode = int16(code)
		if p, ok := result.(transaction.Producer); ok && code == errcode.None {
			resp.ProducerId, resp.ProducerEpoch = p.ID, p.Epoch
		}
		r.Respond(resp)
	})
}
