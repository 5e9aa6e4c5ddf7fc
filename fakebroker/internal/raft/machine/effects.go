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

// NoLeader is the leader's id while there is none, and NoVote that of the vote.
const (
	NoLeader int32 = -1
	NoVote   int32 = -1
)

// noVote is Election.Voted when no vote was given in the epoch.
var noVote = Replica{ID: NoVote}

// Effects are what has to be done after a step, in this order. Nothing of the second half may happen before all of the first
// half is on the disk: that is what makes a quorum safe.
type Effects struct {
	// On the disk, one after the other:
	Election *Election // replaces quorum-state
	CaughtUp bool      // History.CatchingUp ends
	Cut      *int64    // the log ends here
	Piece    *Piece    // of a checkpoint that is fetched
	Append   []byte    // whole batches at the log's end; Written follows
	Flush    bool      // the log is synced

	// To others:
	Watermark *int64 // everything below is committed, for ever
	Answers   []Answer
	Calls     []Call

	// Notes say in words what happened, for the log of the process.
	Notes []Note
}

// Piece is a part of a checkpoint. With the last one the driver checks the file, gives it its name, has the log begin
// behind it, and reports by Fetched.
type Piece struct {
	ID       CheckpointID
	Position int64
	Data     []byte
	Last     bool
}

// Answer goes to whoever asked with that ticket.
type Answer struct {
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

// Call is a request to another node. Its outcome comes as Answered or Failed.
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

// Note is one line for the log of the process.
type Note struct {
	Text string
	Warn bool // something that should not happen
}
