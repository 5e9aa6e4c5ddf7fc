package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleListTransactions lists the transactional ids that this broker coordinates (KIP-664, KIP-994, KIP-1152). It
// fails while a coordinator is loading, because the list would be incomplete.
func handleListTransactions(b *Broker, r *request.Request) {
	filter, unknown, code := transaction.NewFilter(r.Body.(*message.ListTransactionsRequest))
	if code != errcode.None {
		r.RespondError(code)
		return
	}
	resp := message.NewListTransactionsResponse()
	resp.UnknownStateFilters = unknown
	listAll(r, b.Transactions.Runtime, coordinator.Request{Body: filter}, resp, func(part any) {
		resp.TransactionStates = append(resp.TransactionStates,
			part.([]message.ListTransactionsResponseTransactionState)...)
	})
}
