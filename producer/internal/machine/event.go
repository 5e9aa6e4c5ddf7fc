package machine

import "time"

// Kind says which fields of an Event are set.
type Kind uint8

// The kinds of events.
const (
	// Tick: time has passed. The driver sends it at Deadline.
	Tick Kind = iota
	// Gathered: Partition has the newly sealed Batches, in order. Opened is when its open batch was created, or zero if
	// it has none. Urgent is set if a caller waits for the open batch, or if that is large enough to be sent.
	Gathered
	// Prepared: Batch is compressed, Batch.Size is final.
	Prepared
	// Replied: Request has ended, and its Results or its Err are set.
	Replied
	// LeaderChanged: Partition is led by Leader in LeaderEpoch. Leader is -1 if there is none.
	LeaderChanged
	// ProducerIDReceived: InitProducerId returned ID and Epoch, or failed with Err.
	ProducerIDReceived
	// Divided: Batch was split into Batches, as Effects.Split required.
	Divided
	// Withdrawn: records were taken out of Batch, whose Count and Size are new;
	// Count 0 drops it. Allowed while Batch.Withdrawable, and after a Partial result.
	Withdrawn
	// Hurried: a flush has begun. Batches ignore linger.ms until Relaxed.
	Hurried
	// Relaxed ends one Hurried.
	Relaxed
	// Pressed: a caller waits for buffer memory. Until Eased, batches for a broker with no request in flight ignore
	// linger.ms. The responses of the other brokers free memory anyway.
	Pressed
	// Eased ends one Pressed.
	Eased
	// Aborted: fail all batches with Err, now and from now on.
	Aborted
	// Begun: a transaction has begun, with producer id ID and Epoch. With Implicit, the leaders add their partitions to
	// it (KIP-890), so no batch waits for Enlisted.
	Begun
	// Enlisted: Partition was added to the open transaction, so its batches may be sent.
	Enlisted
	// Dropped: the transaction is being aborted because of Err. Unsent batches fail as NotWritten. Batches in flight
	// wait for their responses.
	Dropped
	// TopicReplaced: the topic of Partition was deleted and created again. A LeaderChanged follows, with any epoch.
	TopicReplaced
	// Closing: no further record will come. A broker that has hardly been measured then gets full requests.
	Closing
)

// Event is one thing that happened. It is a plain struct, not an interface, so
// that a stream of events does not allocate.
type Event struct {
	Kind        Kind
	Partition   *Partition
	Batch       *Batch
	Batches     []*Batch
	Opened      time.Time
	Urgent      bool
	Request     *Request
	Leader      int32
	LeaderEpoch int32
	ID          int64
	Epoch       int16
	Err         error
	// Fatal means that a retry will not fix Err.
	Fatal    bool
	Implicit bool
}
