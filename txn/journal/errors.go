package journal

import "errors"

var (
	// ErrPending: the database has committed, and the records are not in Kafka yet. They will be; do not repeat the call.
	ErrPending = errors.New("journal: committed in the database, and Kafka follows")
	// ErrOutcomeUnknown: the commit had no response, and the context ended or the database failed before its result
	// was known. The call has changed both the database and Kafka, or neither. Look before you repeat it.
	ErrOutcomeUnknown = errors.New("journal: the database did not say whether it has committed")
	// ErrLeaseLost: others took over, because this process was suspended or had no free connection for longer than
	// Lease. Or the database has gone back, as after a failover. Nothing of the call is committed.
	// Repeat the whole transaction.
	ErrLeaseLost = errors.New("journal: this process has lost its lease or its row number, and the transaction was rolled back; repeat it")
	// ErrClosed: the journal was closed.
	ErrClosed = errors.New("journal: closed")
)
