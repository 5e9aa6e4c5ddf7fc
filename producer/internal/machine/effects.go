package machine

import "github.com/ottla-kafka/ottla/wire/errcode"

// Effects is what the driver must do after a Step, in the order of the fields. It belongs to the machine and is valid
// until the next Step.
type Effects struct {
	// Seal: close the open batch of each partition and report it in a Gathered event. Until then the partition sends
	// nothing.
	Seal []*Partition
	// Prepare: compress each batch, then report Prepared.
	Prepare []*Batch
	// Split: divide each batch into at least two, then report Divided. See also Batch.Head.
	Split []*Batch
	// Release: free the buffers of these batches; no request contains them. This precedes Verdicts so that a callback
	// can use the memory.
	Release []*Batch
	// Discard: free batches that get no Verdict. These are batches that were split or emptied, and the pieces of a
	// batch that failed while it was being split.
	Discard []*Batch
	// Enlist: add each partition to the open transaction (AddPartitionsToTxn), then report Enlisted. In an implicit
	// transaction the leader adds the partition, and this only reports that a batch was sent to it.
	Enlist []*Partition
	// Doomed lists batches of the open transaction that failed, so it must be aborted. After the first, unsent batches
	// fail as they do after Dropped. This precedes Verdicts so that the transaction's owner knows of the failure when a
	// flush returns.
	Doomed []Doom
	// Verdicts: run the callbacks of these batches, in this order.
	Verdicts []Verdict
	// Send: send the requests in this order, and report Replied exactly once for each. Their batches have their
	// sequences.
	Send []*Request
	// InitProducerID: request a producer id from any broker, then report ProducerIDReceived.
	InitProducerID bool
	// Refresh: request new metadata.
	Refresh bool
	// Bumped lists the partitions that have begun a new epoch, for logs and metrics.
	Bumped []*Partition
}

// Doom describes a failed batch that forces its transaction to abort (an abortable error).
type Doom struct {
	Partition *Partition
	Outcome   Outcome
	Code      errcode.Code // the broker's error code, or None
	Err       error        // why there was no response; nil if there was one
	Expired   bool
	// Sequenced is set if the batch had a sequence number. The next transaction then needs a new epoch, or must use
	// that number again.
	Sequenced bool
}

func (e *Effects) hasPartial() bool {
	for i := range e.Verdicts {
		if e.Verdicts[i].Partial {
			return true
		}
	}
	return false
}

func (e *Effects) reset() {
	*e = Effects{
		Seal: emptied(e.Seal), Prepare: emptied(e.Prepare), Split: emptied(e.Split),
		Verdicts: emptied(e.Verdicts), Send: emptied(e.Send), Bumped: emptied(e.Bumped),
		Release: emptied(e.Release), Discard: emptied(e.Discard), Enlist: emptied(e.Enlist), Doomed: emptied(e.Doomed),
	}
}

// emptied returns a list without its elements, for reuse. It no longer refers to them.
func emptied[T any](list []T) []T {
	clear(list)
	return list[:0]
}

// Outcome says whether a completed batch is in the log.
type Outcome uint8

// The three outcomes. Acked is the zero value.
const (
	// Acked: the batch is in the log, on as many replicas as acks requires.
	Acked Outcome = iota
	// NotWritten: not in the log and never will be; sending again is safe.
	NotWritten
	// Unknown: it may be in the log; sending again may duplicate it.
	Unknown
)

// String names the outcome.
func (o Outcome) String() string {
	switch o {
	case Acked:
		return "acknowledged"
	case NotWritten:
		return "not written"
	default:
		return "unknown"
	}
}

// Verdict is the final result of a batch. Each batch gets exactly one that is not Partial.
type Verdict struct {
	Batch   *Batch
	Outcome Outcome
	// Partial means that only some records fail, and the batch stays queued. They are those that the Complaint names,
	// or with Expired those that have had delivery.timeout.ms. The driver removes them, updates the batch and reports
	// Withdrawn. Expired records with the outcome Unknown must stay in the batch: the driver only advances
	// Batch.Created, and reports Tick.
	Partial bool
	// Expired is set if delivery.timeout.ms ran out. Code and Err are then those of the last attempt.
	Expired bool
	// Code is the broker's error code. It is None on success and when there was no response.
	Code errcode.Code
	// Err is the cause when there was no response: a connection failed, the producer closed, or it got no producer id.
	Err error
	// Result is the broker's result. Offsets are -1 if unknown (acks=0, duplicates).
	Result Result
}

// Result is the part of a Produce response for one batch.
type Result struct {
	// Missing: the response did not mention the partition.
	Missing    bool
	Code       errcode.Code
	BaseOffset int64
	AppendTime int64      // LogAppendTime in milliseconds; -1 if the records keep their own timestamps
	Complaint  *Complaint // details of an error, or nil
}

// Complaint has the error messages that come with an error code (KIP-467).
type Complaint struct {
	Message string
	Records []RecordError
}

// RecordError is the broker's error message for one record of a batch (KIP-467).
type RecordError struct {
	Index   int32
	Message string
}
