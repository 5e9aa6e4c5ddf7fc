package raft

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
)

// These types are shared with package machine.
type (
	Endpoint     = machine.Endpoint
	Voter        = machine.Voter
	Voters       = machine.Voters
	Batch        = machine.Batch
	CheckpointID = machine.CheckpointID
)

// NoLeader is the leader id while there is no leader. NoVote is the voted id while no vote was given.
const (
	NoLeader = machine.NoLeader
	NoVote   = machine.NoVote
)

// ErrNotLeader is returned by Append if this node does not lead the records' epoch. Nothing was appended, and the
// request must go to the new leader.
var ErrNotLeader = machine.ErrNotLeader

// ErrMoved is returned by Node.AppendAt if the log end is not the expected offset. The caller must build the records
// again.
var ErrMoved = errors.New("raft: the log has grown")

// LeaderAndEpoch is the quorum's leader and its epoch.
type LeaderAndEpoch struct {
	LeaderID int32 // NoLeader when unknown
	Epoch    int32
}

// Quorum is a replicated log of record values, seen from the state machine that reads and, while it leads, writes it.
// All methods are called by the one goroutine that owns the state machine.
type Quorum interface {
	// Leader returns the current leader. It names this node only once its high watermark covers everything committed
	// before its epoch. A state machine that has read that far may write.
	Leader() LeaderAndEpoch
	// EndOffset is the offset that the next record gets.
	EndOffset() int64
	// HighWatermark is the first offset that is not committed yet.
	HighWatermark() int64
	// Read calls yield for the committed batches from an offset on, and returns the next offset to read. If the log no
	// longer has that offset, it begins with a snapshot, which replaces all earlier state.
	Read(from int64, yield func(Batch) error) (next int64, err error)
	// Append appends values atomically as one batch in the given epoch, and returns the offset of the last. They are
	// committed when the high watermark passes that offset. The values are not kept.
	Append(now time.Time, epoch int32, values [][]byte) (last int64, err error)
	// WriteCheckpoint writes a snapshot of the state machine, covering all offsets below id.Offset. next returns one
	// value per call, until it returns false.
	WriteCheckpoint(now time.Time, id CheckpointID, lastTimestamp int64, next func() (value []byte, ok bool, err error)) error
	// Close gives up leadership and makes everything durable.
	Close(now time.Time) error
}

var _ Quorum = (*Node)(nil)
