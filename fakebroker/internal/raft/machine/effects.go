package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

// Election is what a replica must not forget: the newest epoch it knows, that epoch's leader, and its own vote.
type Election struct {
	Epoch  int32
	Leader int32 // NoLeader when unknown
	Voted  Replica
}

// NoLeader is the leader id while there is no leader. NoVote is the voted id while no vote was given.
const (
	NoLeader int32 = -1
	NoVote   int32 = -1
)

// noVote is Election.Voted when no vote was given in the epoch.
var noVote = Replica{ID: NoVote}

// Effects are the actions that the driver must apply after a step, in the order of the fields. No message may be sent
// before all disk effects are durable. The safety of the quorum depends on that.
type Effects struct {
	// Disk effects, in this order:
	Election *Election // replaces quorum-state
	CaughtUp bool      // History.CatchingUp ends
	Truncate *int64    // truncate the log to this offset
	Piece    *Piece    // a chunk of a snapshot that is being fetched
	Append   []byte    // whole batches at the log's end; Written follows
	Flush    bool      // sync the log

	// Messages:
	Watermark *int64 // the new high watermark
	Replies   []Reply
	Calls     []Call

	// Notes are lines for the broker's log.
	Notes []Note
}

// Piece is one chunk of a snapshot. After the last one, the driver verifies and renames the file, resets the log to the
// snapshot's end, and reports Fetched.
type Piece struct {
	ID       CheckpointID
	Position int64
	Data     []byte
	Last     bool
}

// Reply is the response to the request with that ticket.
type Reply struct {
	Ticket   uint64
	Response message.Response
	Read     *Read // what the driver has to read into Response
}

// Read is a part of the log for a FetchResponse, or of a checkpoint for a FetchSnapshotResponse.
type Read struct {
	From       int64 // offset, or position in the checkpoint's file
	MaxBytes   int32
	Checkpoint *CheckpointID
}

// Call is a request to another node. The driver reports its outcome as Responded or Failed.
type Call struct {
	ID      uint64
	To      Node
	Request message.Request
	Timeout time.Duration
}

// Node is where a request goes.
type Node struct {
	ID       int32 // below -1 for a bootstrap server, whose id is not known
	Endpoint Endpoint
}

// Note is one line for the broker's log.
type Note struct {
	Text string
	Warn bool // something that should not happen
}
