package raft

import (
	"errors"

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
