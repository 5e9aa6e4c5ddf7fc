package journal

import "errors"

var (
	// ErrPending: the database has committed, and the records are not in Kafka yet. They will be; do not repeat the call.
	ErrPending = errors.New("journal: committed in the database, and Kafka follows")
	// ErrOutcomeUnknown: the commit had no response, and its result could not be found out. Or the database may have
	// gone back while the call waited, and no receipt shows its records. Look in the database before you repeat the call.
	ErrOutcomeUnknown = errors.New("journal: the database did not say whether it has committed")
	// ErrLeaseLost ends the term of a sender when another process takes over. No call fails because of that.
	ErrLeaseLost = errors.New("journal: another process is the sender now")
	// ErrClosed: the journal was closed.
	ErrClosed = errors.New("journal: closed")
)
