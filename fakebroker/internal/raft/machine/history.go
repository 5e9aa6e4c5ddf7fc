package machine

import (
	"fmt"

	"github.com/ottla-kafka/ottla/wire/message"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/record"
)

// EpochStart is where a leader epoch begins in the log.
type EpochStart struct {
	Epoch  int32
	Offset int64
}

// VotersAt is a voter set and the offset of its record. For a set from a snapshot, the offset is the snapshot's end -
// 1, which is -1 for an empty log.
type VotersAt struct {
	Offset int64
	Voters Voters
}

// History is what a machine knows of the log without reading it. The driver fills it in when it opens the directory.
// From then on the machine owns it.
type History struct {
	Start, End  int64
	Epochs      []EpochStart // both rise
	Checkpoints []Checkpoint // oldest first
	Voters      []VotersAt   // oldest first; none under kraft.version 0
	// CatchingUp is true if a static voter's log was empty, and has not had every committed record since. See
	// catch_up.go.
	CatchingUp bool
}

// latest returns the voter set in force: the last one written, committed or not.
func (h *History) latest() *VotersAt {
	if n := len(h.Voters); n > 0 {
		return &h.Voters[n-1]
	}
	return nil
}

// VotersBelow returns the voters for a snapshot of all offsets below end. It is nil under kraft.version 0.
func (h *History) VotersBelow(end int64) Voters {
	for i := len(h.Voters) - 1; i >= 0; i-- {
		if h.Voters[i].Offset < end {
			return h.Voters[i].Voters
		}
	}
	return nil
}

// lastEpoch returns the epoch of the last record, which may be in a snapshot, or 0 if there is none.
func (h *History) lastEpoch() int32 {
	if n := len(h.Epochs); n > 0 {
		return h.Epochs[n-1].Epoch
	}
	if n := len(h.Checkpoints); n > 0 {
		return h.Checkpoints[n-1].ID.Epoch
	}
	return 0
}

// endOf returns where an epoch ends. For an epoch that the log lacks, it uses the largest one below. For an epoch older
// than all, it returns the start of the first.
func (h *History) endOf(epoch int32) CheckpointID {
	n := len(h.Epochs)
	if n == 0 || epoch >= h.Epochs[n-1].Epoch {
		return CheckpointID{h.End, h.lastEpoch()}
	}
	for i := n - 1; i > 0; i-- {
		if h.Epochs[i-1].Epoch <= epoch {
			return CheckpointID{h.Epochs[i].Offset, h.Epochs[i-1].Epoch}
		}
	}
	return CheckpointID{h.Epochs[0].Offset, epoch}
}

// match is what a follower must do before it can continue at its fetch offset.
type match int8

const (
	matches  match = iota
	diverges       // truncate its log to the end of an epoch
	lacks          // fetch a snapshot, because the log does not reach back that far
)

// compare checks a follower's fetch offset and last epoch against this log.
func (h *History) compare(offset int64, epoch int32) (match, CheckpointID) {
	n := len(h.Checkpoints)
	if n > 0 && offset == 0 && h.Checkpoints[n-1].ID != (CheckpointID{}) {
		return lacks, h.Checkpoints[n-1].ID // a snapshot is faster than the whole log
	}
	if h.Start == 0 && offset == 0 {
		return matches, CheckpointID{}
	}
	if n > 0 {
		oldest := h.oldest()
		beforeStart := offset < h.Start || (offset == h.Start && epoch != oldest.Epoch)
		if beforeStart || epoch < oldest.Epoch {
			return lacks, h.Checkpoints[n-1].ID
		}
	}
	if end := h.endOf(epoch); end.Epoch != epoch || end.Offset < offset {
		return diverges, end
	}
	return matches, CheckpointID{}
}

// oldest returns the first snapshot that the log reaches back to. Older ones, which a fetched snapshot has superseded,
// may still be on disk.
func (h *History) oldest() CheckpointID {
	list := h.Checkpoints
	for len(list) > 1 && list[0].ID.Offset < h.Start {
		list = list[1:]
	}
	return list[0].ID
}

// grow records appended batches.
func (h *History) grow(batches []byte) error {
	for len(batches) > 0 {
		one, rest, err := record.Next(batches)
		if err != nil {
			return err
		}
		b, err := record.ParseHeader(one)
		if err != nil {
			return err
		}
		if err := h.Note(one, &b); err != nil {
			return err
		}
		batches = rest
	}
	return nil
}

// Note records one batch of the log. Call it in log order.
func (h *History) Note(batch []byte, b *record.BatchHeader) error {
	if n := len(h.Epochs); n == 0 || h.Epochs[n-1].Epoch < b.PartitionLeaderEpoch {
		h.Epochs = append(h.Epochs, EpochStart{b.PartitionLeaderEpoch, b.BaseOffset})
	}
	h.End = b.NextOffset()
	if !b.Control() {
		return nil
	}
	return ReadBatches(batch, nil, h.control)
}

func (h *History) control(offset int64, kind record.ControlType, value []byte) error {
	switch kind {
	case record.ControlKRaftVoters:
		voters, err := ParseVoters(value)
		if err != nil {
			return err
		}
		h.Voters = append(h.Voters, VotersAt{offset, voters})
	case record.ControlKRaftVersion:
		var m message.KRaftVersionRecord
		if err := m.ReadFrom(wire.NewReader(value), 0); err != nil {
			return err
		}
		if m.KRaftVersion < 0 || m.KRaftVersion > 1 {
			return fmt.Errorf("kraft.version %d, known are 0 and 1", m.KRaftVersion)
		}
	}
	return nil
}

// truncate drops the epochs and voter sets from offset on.
func (h *History) truncate(offset int64) {
	h.End = offset
	for n := len(h.Epochs); n > 0 && h.Epochs[n-1].Offset >= offset; n-- {
		h.Epochs = h.Epochs[:n-1]
	}
	for n := len(h.Voters); n > 0 && h.Voters[n-1].Offset >= offset; n-- {
		h.Voters = h.Voters[:n-1]
	}
}

// restart replaces the whole log with a snapshot.
func (h *History) restart(c Checkpoint, voters Voters) {
	*h = History{Start: c.ID.Offset, End: c.ID.Offset, Checkpoints: []Checkpoint{c}, CatchingUp: h.CatchingUp}
	if voters != nil {
		h.Voters = []VotersAt{{c.ID.Offset - 1, voters}}
	}
}

// keep updates the log start and the snapshots after retention.
func (h *History) keep(start int64, checkpoints []Checkpoint) {
	h.Start, h.Checkpoints = start, checkpoints
	for len(h.Epochs) > 1 && h.Epochs[1].Offset <= start {
		h.Epochs = h.Epochs[1:]
	}
	if len(h.Epochs) > 0 && h.Epochs[0].Offset < start {
		h.Epochs[0].Offset = start
	}
	if len(checkpoints) == 0 {
		return
	}
	for len(h.Voters) > 1 && h.Voters[1].Offset < checkpoints[0].ID.Offset {
		h.Voters = h.Voters[1:]
	}
}
