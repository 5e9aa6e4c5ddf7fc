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

// VotersAt is a set of voters and where it stands: in a record of the log, or, one below its end, in a checkpoint. The
// checkpoint of an empty log has -1.
type VotersAt struct {
	Offset int64
	Voters Voters
}

// History is what a machine knows of the log without reading it. Whoever opens a folder fills it in; from then on it is the
// machine's.
type History struct {
	Start, End  int64
	Epochs      []EpochStart // both rise
	Checkpoints []Checkpoint // oldest first
	Voters      []VotersAt   // oldest first; none under kraft.version 0
	// CatchingUp says that the log of a static voter has been empty, and has not had all that is committed since. See catch_up.go.
	CatchingUp bool
}

// latest is the voters that count now: those last written, committed or not.
func (h *History) latest() *VotersAt {
	if n := len(h.Voters); n > 0 {
		return &h.Voters[n-1]
	}
	return nil
}

// VotersBelow is the voters that a checkpoint of all offsets below end has to hold; nil under kraft.version 0.
func (h *History) VotersBelow(end int64) Voters {
	for i := len(h.Voters) - 1; i >= 0; i-- {
		if h.Voters[i].Offset < end {
			return h.Voters[i].Voters
		}
	}
	return nil
}

// lastEpoch is the epoch of the last record, which may be in a checkpoint; 0 if there is none.
func (h *History) lastEpoch() int32 {
	if n := len(h.Epochs); n > 0 {
		return h.Epochs[n-1].Epoch
	}
	if n := len(h.Checkpoints); n > 0 {
		return h.Checkpoints[n-1].ID.Epoch
	}
	return 0
}

// endOf is where an epoch ends. For one that the log does not have it is the end of the largest below it, and for one
// older than all where the log begins.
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

// What a follower has to do before it can go on at the offset that it asks for.
type match int8

const (
	matches  match = iota
	diverges       // cut its log at the end of an epoch
	lacks          // fetch a checkpoint: the log does not go back that far
)

// compare holds the end of a follower's log against this one.
func (h *History) compare(offset int64, epoch int32) (match, CheckpointID) {
	n := len(h.Checkpoints)
	if n > 0 && offset == 0 && h.Checkpoints[n-1].ID != (CheckpointID{}) {
		return lacks, h.Checkpoints[n-1].ID // faster than the whole log
	}
	if h.Start == 0 && offset == 0 {
		return matches, CheckpointID{}
	}
	if n > 0 {
		oldest := h.oldest()
		if offset < h.Start || offset == h.Start && epoch != oldest.Epoch || epoch < oldest.Epoch {
			return lacks, h.Checkpoints[n-1].ID
		}
	}
	if end := h.endOf(epoch); end.Epoch != epoch || end.Offset < offset {
		return diverges, end
	}
	return matches, CheckpointID{}
}

// oldest is the first checkpoint that the log reaches back to. One that a fetched checkpoint has overtaken can still lie beside it.
func (h *History) oldest() CheckpointID {
	list := h.Checkpoints
	for len(list) > 1 && list[0].ID.Offset < h.Start {
		list = list[1:]
	}
	return list[0].ID
}

// grow takes batches that are appended.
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

// Note takes one batch of the log, in order.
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

// cut drops everything from an offset on, and with it the voters that stood there.
func (h *History) cut(offset int64) {
	h.End = offset
	for n := len(h.Epochs); n > 0 && h.Epochs[n-1].Offset >= offset; n-- {
		h.Epochs = h.Epochs[:n-1]
	}
	for n := len(h.Voters); n > 0 && h.Voters[n-1].Offset >= offset; n-- {
		h.Voters = h.Voters[:n-1]
	}
}

// restart has the log begin behind a checkpoint that takes the place of everything.
func (h *History) restart(c Checkpoint, voters Voters) {
	*h = History{Start: c.ID.Offset, End: c.ID.Offset, Checkpoints: []Checkpoint{c}, CatchingUp: h.CatchingUp}
	if voters != nil {
		h.Voters = []VotersAt{{c.ID.Offset - 1, voters}}
	}
}

// keep notes what is left of the past after checkpoints were written or removed.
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
