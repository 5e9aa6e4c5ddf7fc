package api

import "github.com/ottla-kafka/ottla/wire"

// transactionHandlers are the APIs for transactions. If another broker coordinates the transactional id, the response
// is NOT_COORDINATOR.
var transactionHandlers = map[wire.Key]handler{
	wire.KeyAddPartitionsToTxn:   handleAddPartitionsToTxn,
	wire.KeyAddOffsetsToTxn:      handleAddOffsetsToTxn,
	wire.KeyEndTxn:               handleEndTxn,
	wire.KeyWriteTxnMarkers:      handleWriteTxnMarkers,
	wire.KeyTxnOffsetCommit:      handleTxnOffsetCommit,
	wire.KeyDescribeTransactions: handleDescribeTransactions,
	wire.KeyListTransactions:     handleListTransactions,
}
