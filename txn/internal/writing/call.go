package writing

// Call is one call of Send. The driver sets the exported fields before Join.
type Call struct {
	Bytes   int64
	Targets []Target // one for each record
	Sizes   []int64  // likewise
	Owner   any

	place    place
	patience patience
	group    int // only calls of one group share a transaction; zero until the first abort
	aborts   int // of its transactions, for the records of other calls
	timeouts int // of transactions that it had for itself
}

// Target is where a record goes. Partition is negative if any partition will do.
type Target struct {
	Topic     string
	Partition int32
}

// place says where a call is.
type place uint8

const (
	outside place = iota // before Join, or it has its result
	queued
	inTransaction
)

// patience says how long a caller will still wait.
type patience uint8

const (
	waits    patience = iota
	canceled          // for the transaction that has its records, but not for another one
	leaving           // only until that transaction has reacted to Interrupt
)

// Outcome is what has become of a call.
type Outcome uint8

// The outcomes of a call.
const (
	Committed  Outcome = iota + 1
	NotWritten         // no record is committed, or ever will be
	Unknown            // its transaction may commit
	Returned           // it is not written, and may join again when its targets are available
)

// Result ends a call.
type Result struct {
	Call    *Call
	Outcome Outcome
	Err     error // nil if the call has succeeded, or if its caller has given up and has a cause of its own
}
