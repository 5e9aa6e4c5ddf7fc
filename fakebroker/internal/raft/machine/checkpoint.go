package machine

import (
	"cmp"
	"fmt"
)

// Batch is a data batch on its way to the state machine.
type Batch struct {
	BaseOffset int64
	Epoch      int32
	Timestamp  int64    // ms, when the leader appended it
	Values     [][]byte // offsets follow each other; they stay as they are and may be kept
	// Checkpoint is set for the batches of a snapshot. Their offsets count within its file, and together they replace
	// the log below Checkpoint.Offset.
	Checkpoint *CheckpointID
}

// CheckpointID identifies a snapshot. It covers all offsets below Offset, and Epoch is the epoch of the last of them.
type CheckpointID struct {
	Offset int64
	Epoch  int32
}

// String returns the name of the snapshot's file without its suffix.
func (id CheckpointID) String() string { return fmt.Sprintf("%020d-%010d", id.Offset, id.Epoch) }

// Compare orders checkpoints by offset, then epoch.
func (id CheckpointID) Compare(o CheckpointID) int {
	return cmp.Or(cmp.Compare(id.Offset, o.Offset), cmp.Compare(id.Epoch, o.Epoch))
}

// Checkpoint is a finished snapshot on disk.
type Checkpoint struct {
	ID   CheckpointID
	Size int64 // bytes
}
