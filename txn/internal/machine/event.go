package machine

import (
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Event is something that happened; see the types that implement it.
type Event interface{ event() }

// Events from the application. One that the state does not allow is ignored, so the driver checks State first.
type (
	// Started starts the machine, which then requests a producer id.
	Started struct{}
	// Checked reports, between transactions, whether the cluster has transaction.version 2 or later. Leaders then add
	// partitions to a transaction implicitly. The driver waits for Ready before it steps Begun.
	Checked struct{ Implicit bool }
	// Begun opens a transaction.
	Begun struct{}
	// CommitAsked starts a commit: no more records are accepted, and the buffered ones are flushed. Offsets may still
	// be added.
	CommitAsked struct{}
	// CommitAllowed permits EndTxn once all records and offsets are acknowledged.
	CommitAllowed struct{}
	// CommitRecalled says that the caller of Commit has stopped waiting. If EndTxn may have been sent, the commit
	// continues, and becomes an abort if the coordinator refuses it. Otherwise the transaction is open again.
	CommitRecalled struct{}
	// AbortAsked starts an abort. Unsent records fail with Cause.
	AbortAsked struct{ Cause error }
	// OffsetsGiven adds offsets to the transaction. The job appears in Effects.Done when it has finished.
	OffsetsGiven struct{ Job *OffsetJob }
	// OffsetsRecalled says that the job's caller has stopped waiting, because of Err. The transaction can only be
	// aborted, since it may or may not have the offsets.
	OffsetsRecalled struct {
		Job *OffsetJob
		Err error
	}
	// Spoiled gives the transaction an abortable error from the driver.
	Spoiled struct{ Err error }
	// Ended closes the machine.
	Ended struct{}
	// Woke: time has passed. The driver steps it at Deadline.
	Woke struct{}
)

// Events from the producer.
type (
	// PartitionsUsed reports partitions that have their first records in this transaction. With transaction.version 2,
	// their leaders have added them already.
	PartitionsUsed struct{ Parts []client.TopicPartition }
	// BatchFailed reports records of the transaction that were not written, or may not have been.
	BatchFailed struct {
		client.TopicPartition
		InDoubt   bool // they may be in the log
		Sequenced bool // the partition's sequence numbers now have a gap
		Code      errcode.Code
		Err       error // the error for the application; it wraps Code
	}
	// Flushed says that the Effects.Flush with this number has finished.
	Flushed struct{ Number int }
)

// Events from the cluster.
type (
	// CoordinatorFound is the result of an entry of Effects.Find. The driver may also report a group's coordinator
	// before the first offsets, which then need no lookup.
	CoordinatorFound struct {
		Coordinator Coordinator
		Broker      int32
	}
	// CoordinatorFailed says that an entry of Effects.Find has failed. Final means that a retry cannot help.
	CoordinatorFailed struct {
		Coordinator Coordinator
		Err         error
		Final       bool
	}
	// Answered brings the response to a request, and its version.
	Answered struct {
		Request  *Request
		Response message.Response
		Version  int16
		Broker   string // for errors: "broker 1 (10.0.0.7:9092)"
	}
	// Failed says that a request got no response. Written means that the broker may have applied it. Final means that a
	// retry cannot help. Unsupported means that the broker has no usable version of the request.
	Failed struct {
		Request     *Request
		Err         error
		Written     bool
		Final       bool
		Unsupported bool
	}
)

func (Started) event()           {}
func (Checked) event()           {}
func (Begun) event()             {}
func (CommitAsked) event()       {}
func (CommitAllowed) event()     {}
func (CommitRecalled) event()    {}
func (AbortAsked) event()        {}
func (OffsetsGiven) event()      {}
func (OffsetsRecalled) event()   {}
func (Spoiled) event()           {}
func (Ended) event()             {}
func (Woke) event()              {}
func (PartitionsUsed) event()    {}
func (BatchFailed) event()       {}
func (Flushed) event()           {}
func (CoordinatorFound) event()  {}
func (CoordinatorFailed) event() {}
func (Answered) event()          {}
func (Failed) event()            {}
