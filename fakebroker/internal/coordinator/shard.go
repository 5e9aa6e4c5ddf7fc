package coordinator

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A Record is one record of a coordinator's log.
type Record struct {
	Key     logrecord.Record
	Value   logrecord.Record // nil writes a tombstone
	Version int16            // of Value
}

// A Ticket identifies an unfinished request. A machine keeps the tickets of requests that wait for others. Tickets do
// not survive a restart.
type Ticket uint64

// NoTicket belongs to no request.
const NoTicket Ticket = 0

// A Request is a request to a shard.
type Request struct {
	Ticket Ticket
	// Body is a message of the protocol or a type of the machine's own.
	Body any
	// Version is the version of the protocol message. Internal requests use the newest.
	Version int16
	// ClientID and ClientHost identify the client, in the form of records and descriptions ("/127.0.0.1").
	ClientID, ClientHost string
	// Sees reports whether the client's regular expression may match a topic. nil allows all.
	Sees func(topic string) bool
}

// A Reply completes one ticket, with a response or with an error code from which the caller builds one.
type Reply struct {
	Ticket   Ticket
	Response any
	Code     errcode.Code
}

// A Result is the outcome of a request or a tick. The runtime appends Records as one batch, replays them and calls
// Written. It sends Replies once everything that the shard has written so far is committed.
//
// If the append fails, nothing is replayed, and Failed is called instead of Written. Without Failed, the tickets in
// Replies get the error code.
type Result struct {
	Records []Record
	Replies []Reply
	Written []func(now time.Time, out *Result)
	Failed  []func(now time.Time, code errcode.Code, out *Result)
	// Divisible allows Records to be split into several batches, because each record is valid alone. Replies and
	// Written follow the last batch.
	Divisible bool
	// Txn makes the batch part of a producer's transaction, so that it takes effect with the commit marker. The machine
	// must be a TxnShard. If it is nil, the records take effect at once.
	Txn *TxnBatch
	// Committed are effects that run in order, after Replies, once everything that the shard has written so far is
	// below the high watermark. So they act only on state that cannot be lost. They run on the runtime's goroutine and
	// must not block. They are dropped with the shard, or if the append fails.
	Committed []func()
}

// A TxnBatch says whose transaction a batch belongs to.
type TxnBatch struct {
	ProducerID    int64
	ProducerEpoch int16
	// Guard is the verification guard from storage.Log.StartVerification, or 0.
	Guard uint64
}

// A Marker ends a producer's transaction in a log.
type Marker struct {
	ProducerID       int64
	ProducerEpoch    int16
	Commit           bool
	CoordinatorEpoch int32 // of the transaction coordinator
	// TransactionVersion is the transaction's. From 2 on, the marker's epoch must be higher than the transaction's
	// (KIP-890).
	TransactionVersion int8
}

// Record adds a record with a value.
func (r *Result) Record(key, value logrecord.Record, version int16) {
	r.Records = append(r.Records, Record{Key: key, Value: value, Version: version})
}

// Tombstone adds a record that deletes a key.
func (r *Result) Tombstone(key logrecord.Record) { r.Records = append(r.Records, Record{Key: key}) }

// Reply completes a ticket with a response. It ignores NoTicket.
func (r *Result) Reply(t Ticket, response any) {
	if t != NoTicket {
		r.Replies = append(r.Replies, Reply{Ticket: t, Response: response})
	}
}

// Refuse completes a ticket with an error code.
func (r *Result) Refuse(t Ticket, code errcode.Code) {
	if t != NoTicket {
		r.Replies = append(r.Replies, Reply{Ticket: t, Code: code})
	}
}

// A Shard is the coordinator of one partition. All methods are called by one goroutine at a time; none may block.
type Shard interface {
	// Handle proposes the records and replies of a request. It may change only state that is not durable, such as
	// waiting requests and timers.
	Handle(now time.Time, r Request, out *Result)
	// Replay applies one record to the state. A nil value is a tombstone. An error means that the log is invalid, and
	// stops the loading.
	Replay(offset int64, key, value logrecord.Record) error
	// Loaded is called once, after the replay of the log: timers start from now.
	Loaded(now time.Time, out *Result)
	// Deadline is when Tick has something to do; zero for never.
	Deadline() time.Time
	// Tick does one thing that is due at now.
	Tick(now time.Time, out *Result)
}

// A TxnShard is a Shard whose log may hold transactions. The records of several producers are interleaved, both live
// and on loading. A transaction without a marker at the end of the log is still open.
type TxnShard interface {
	Shard
	// ReplayTxn is Replay for a record that takes effect when the producer's transaction commits.
	ReplayTxn(offset int64, producerID int64, key, value logrecord.Record) error
	// EndTxn applies the marker at offset. The producer may have no open transaction.
	EndTxn(offset, producerID int64, commit bool) error
}
