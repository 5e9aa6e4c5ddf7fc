package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// state is where a batch stands in its partition's queue.
//
//	preparing -> waiting            Prepared
//	waiting   -> inFlight           Send
//	inFlight  -> waiting            a retriable error, a lost connection
//	inFlight  -> splitting          MESSAGE_TOO_LARGE with more than one record
//	inFlight  -> splitting          a grown batch has an invalid record
//	waiting   -> splitting          about as large as a batch that was refused, or too large for the window
//	splitting -> (replaced)         Divided
//	any       -> resolved           a final response, or delivery.timeout.ms expired
//	resolved  -> (left the queue)   when it is at the head of the queue
type state uint8

const (
	preparing state = iota
	waiting
	inFlight
	splitting
	resolved
)

// Batch is a record batch that is sealed: it takes no more records. The driver sets Owner, Count, Size, Created,
// Newest, Grown, Backdated and Compress, and may read all exported fields. Only the machine writes the others.
type Batch struct {
	// Owner is the driver's own batch.
	Owner any
	// Count of records and Size in bytes on the wire.
	Count int32
	Size  int
	// Created is when its first record was added. delivery.timeout.ms counts from then.
	Created time.Time
	// Newest is when its last record was added, or a little earlier. Only Config.Partial uses it.
	Newest time.Time
	// Grown is set if the driver has let the batch grow beyond batch.size, so the topic may refuse it. Once the
	// partition has refused a batch for its size, none is sent behind a grown one until one of that size is accepted.
	Grown bool
	// Backdated is set if the records have old timestamps. A broker expires a producer by the timestamps of its last
	// batch, so it may forget the producer at any time after this one.
	Backdated bool
	// Compress makes the batch go through Prepare, even without Config.Compressed.
	Compress bool
	// Head, if not zero, is about how many bytes the first piece of Effects.Split should have. It has at least one
	// record, and not all. It needs Config.Window.
	Head int

	// ProducerID, Epoch and BaseSequence to write into the header; -1 without idempotence.
	ProducerID   int64
	Epoch        int16
	BaseSequence int32
	// Attempts counts the requests that carried it.
	Attempts int

	history
	part     *Partition
	pipeline *broker // of the latest attempt; during compression, the broker that waits for the batch
	state    state
	// whole is set in the pieces of a batch that was split while it was in doubt.
	whole *splitInDoubt
	// probe is set once the batch has moved into a sequence gap; see probe.go. It is not split then, because a piece
	// could look like a duplicate.
	probe bool
	// completed is set when the batch has left the queue. Its buffer is released once it is not being compressed or
	// split (rewriting), and no request in flight contains it (requestRefs).
	completed   bool
	rewriting   bool
	requestRefs int
	result      Verdict
}

// history is what the attempts so far mean for the records of a batch. Its pieces inherit that when it is split.
type history struct {
	pinned    bool // sent in a transaction, so no record may be withdrawn
	sequenced bool
	// maybeWritten is set when an attempt may have reached the log without an acknowledgement. The batch is then "in
	// doubt".
	maybeWritten bool
	// chained is set if the broker acknowledged this producer shortly before the batch was created. The broker then
	// accepts no later batch unless it has this one.
	chained  bool
	refusals int // attempts that failed because of other records; they do not count against Config.Retries
	lastCode errcode.Code
	lastErr  error
	lastText string // the broker's error message for lastCode
}

// Partition returns the partition of the batch. It is nil until the batch is passed to the machine.
func (b *Batch) Partition() *Partition { return b.part }

// Withdrawable reports whether records may still be removed from the batch: it is not in flight, and no earlier attempt
// may have written it.
func (b *Batch) Withdrawable() bool {
	return b.state == waiting && !b.rewriting && !b.maybeWritten && b.requestRefs == 0 && !b.pinned
}

// Reset clears the batch for reuse. It keeps Owner.
func (b *Batch) Reset() { *b = Batch{Owner: b.Owner, ProducerID: -1, Epoch: -1, BaseSequence: -1} }
