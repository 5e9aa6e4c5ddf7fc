package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Effects is what the driver must do after a Step, field by field in the order in which they stand here.
type Effects struct {
	Transitions []Transition
	// Seal: the producer takes no more records of the transaction. Unseal: it does again.
	Seal, Unseal bool
	// Drop: the producer fails all unsent records with this error.
	Drop error
	// Enlisted: these partitions are added to the transaction, so their records may be sent.
	Enlisted []client.TopicPartition
	// Flush, unless zero: the producer flushes. The driver steps Flushed with this number once all records have a
	// result.
	Flush int
	// Open: the producer takes records of a new transaction, under ProducerID, Epoch and Implicit of the machine.
	Open bool
	// Doomed is the abortable error of the open transaction.
	Doomed error
	// Done are offset jobs that came to their end; see OffsetJob.Err.
	Done []*OffsetJob
	// Finished is the end of a transaction.
	Finished *Finish
	// Find: look up these coordinators, and step CoordinatorFound or CoordinatorFailed for each.
	Find []Coordinator
	// Send: send each request once, and step Answered or Failed for it exactly once.
	Send []*Request
}

// Finish is the end of a transaction. One with an unknown outcome has up to two: InDoubt when the caller of Commit
// stops waiting or the session ends, and later Committed or Aborted.
type Finish struct {
	Serial  uint64
	Outcome Outcome
	Err     error // why it is not committed, or not known to be
}

// Coordinator names a coordinator.
type Coordinator struct {
	Kind client.CoordinatorKind
	Key  string
}

// Request is one attempt at one request to a coordinator.
type Request struct {
	Body message.Request
	// MinVersion and MaxVersion bound the version; zero for most means the latest stable one.
	MinVersion, MaxVersion int16
	Coordinator            Coordinator
	Broker                 int32
	Timeout                time.Duration // zero: the client's
	// Owner is opaque data of the driver.
	Owner any

	api      api
	job      *OffsetJob
	parts    []client.TopicPartition
	confirms bool // it tests the coordinator before a commit; see unproven
}

// Commit reports whether the request is an EndTxn that commits.
func (r *Request) Commit() bool {
	end, ok := r.Body.(*message.EndTxnRequest)
	return ok && end.Committed
}

// Error is why a transaction or a session has ended. Package txn converts it to its own Error.
type Error struct {
	Request string // Kafka's name of the request that failed, empty where none did
	Broker  string
	Hint    string
	// Fence is set if the session was fenced.
	Fence *Fence
	Err   error
}

// Error returns the request, the broker and the cause.
func (e *Error) Error() string {
	s := e.Err.Error()
	if e.Broker != "" {
		s = "at " + e.Broker + ": " + s
	}
	if e.Request != "" {
		s = e.Request + " " + s
	}
	return s
}

// Unwrap is the cause.
func (e *Error) Unwrap() error { return e.Err }
