// Package transaction is the transaction coordinator. It tracks which producer owns each transactional id, which
// partitions are in its open transaction, and how that ends.
//
// # Shape
//
// A [Machine] coordinates one partition of __transaction_state. It is a pure state machine that package coordinator
// runs, and has no clock, lock or goroutine. Handle proposes records and replies, only Replay changes durable state,
// and timeouts run in Tick. It needs its driver for two things:
//
//	a new producer id     it responds with NeedsProducerID, and the request is submitted again with the id
//	transaction markers   it calls Options.SendMarkers once the decision is committed, and gets MarkersWritten
//
// # One transaction
//
//	client             machine                                              partitions
//	InitProducerId ──► Empty           id and epoch; the previous producer is fenced
//	AddPartitions  ──► Ongoing         (or implied by Produce and TxnOffsetCommit, KIP-890)
//	EndTxn         ──► PrepareCommit   the decision: any later coordinator completes it
//	       ◄── response                ── SendMarkers ─────────────────────► control batches
//	                   CompleteCommit  ◄─ MarkersWritten ─────────────────── all of them
//
// Every transition is one record with the whole state of the id. state.go lists the legal transitions. The rules for
// epochs are in init_producer_id.go and end_txn.go. testdata has scripts with every record and response, and tables of
// all requests in all states.
//
// # transaction.version
//
//	0   records of version 0: the producer ids before and after an exhausted epoch are not kept
//	1   records of version 1, flexible
//	2   clients may use KIP-890: from version 5 on, EndTxn bumps the epoch and returns the new one
//
// The client chooses a transaction's protocol, by the versions of its requests. The cluster's level decides how the
// coordinator itself aborts, for timeouts and fencing. Those aborts bump the epoch at every level.
package transaction
