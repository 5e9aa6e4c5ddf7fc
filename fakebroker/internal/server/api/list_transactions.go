package api

import (
	"maps"
	"slices"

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
	b.Transactions.Runtime.SubmitAll(coordinator.Request{Body: filter}, func(results map[int32]coordinator.Reply) {
		resp := message.NewListTransactionsResponse()
		resp.UnknownStateFilters = unknown
		for _, partition := range slices.Sorted(maps.Keys(results)) {
			a := results[partition]
			if a.Code == errcode.NotCoordinator { // the partition has just moved, and its new leader lists it
				continue
			}
			if a.Code != errcode.None {
				r.RespondError(a.Code)
				return
			}
			resp.TransactionStates = append(resp.TransactionStates,
				a.Response.([]message.ListTransactionsResponseTransactionState)...)
		}
		r.Respond(resp)
	})
}
