package quorum

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// disk is what a node finds again after a crash: everything that was synced, and of the rest as much as chance wants.
type disk struct {
	w        *world
	election *machine.Election
	start    int64
	log      []stored
	synced   int // batches
	files    []file
	part     file
	fuse     int // so many writes until the node crashes; 0: it does not
	full     bool
	caughtUp bool // or else it is empty, or has been
}

type stored struct {
	machine.Batch
	bytes []byte
	end   int64
}

// file is a checkpoint.
type file struct {
	id   machine.CheckpointID
	data []byte
}

var errCrash = errors.New("the node crashed")

func newDisk(w *world) *disk { return &disk{w: w} }

// burn counts a write; the node may crash before it.
func (d *disk) burn() error {
	if d.fuse > 0 {
		if d.fuse--; d.fuse == 0 {
			return errCrash
		}
	}
	return nil
}

func (d *disk) WriteElection(e machine.Election) error {
	if err := d.burn(); err != nil {
		return err
	}
	d.election = &e
	return nil
}

func (d *disk) CaughtUp() error {
	if err := d.burn(); err != nil {
		return err
	}
	d.caughtUp = true
	return nil
}

func (d *disk) Truncate(offset int64) error {
	if err := d.burn(); err != nil {
		return err
	}
	for len(d.log) > 0 && d.log[len(d.log)-1].end > offset {
		d.log = d.log[:len(d.log)-1]
	}
	d.synced = len(d.log)
	return nil
}

func (d *disk) Append(batches []byte) (bool, error) {
	if err := d.burn(); err != nil {
		return false, err
	}
	if d.full {
		d.w.Sometimes("disk full")
		return true, nil
	}
	for rest := append([]byte(nil), batches...); len(rest) > 0; {
		one, after, err := record.Next(rest)
		if err != nil {
			return false, err
		}
		h, err := record.ParseHeader(one)
		if err != nil {
			return false, err
		}
		d.log = append(d.log, stored{machine.Batch{BaseOffset: h.BaseOffset, Epoch: h.PartitionLeaderEpoch}, one, h.NextOffset()})
		rest = after
	}
	return false, nil
}

func (d *disk) Flush() error {
	if err := d.burn(); err != nil {
		return err
	}
	d.synced = len(d.log)
	return nil
}

// crash loses what was not synced, or a part of it.
func (d *disk) crash() {
	if lost := len(d.log) - d.synced; lost > 0 {
		d.log = d.log[:d.synced+d.w.disk.IntN(lost+1)]
		d.w.Sometimes("a crash lost records")
	}
	d.part, d.fuse, d.full = file{}, 0, false
}

func (d *disk) end() int64 {
	if n := len(d.log); n > 0 {
		return d.log[n-1].end
	}
	return d.start
}

func (d *disk) read(from int64, maxBytes int32) (out []byte) {
	for _, b := range d.log {
		if b.end <= from {
			continue
		}
		if len(out) > 0 && len(out)+len(b.bytes) > int(maxBytes) {
			break
		}
		out = append(out, b.bytes...)
	}
	return out
}

func (d *disk) checkpoint(id machine.CheckpointID) *file {
	for i := range d.files {
		if d.files[i].id == id {
			return &d.files[i]
		}
	}
	return nil
}

// history returns what a driver would find when it opens the directory.
func (d *disk) history() machine.History {
	// A crash may have come between a fetched checkpoint and the log that begins behind it.
	if n, log := len(d.files), len(d.log); n > 0 && (d.files[n-1].id.Offset > d.end() || log > 0 && d.files[n-1].id.Epoch > d.log[log-1].Epoch) {
		d.restart(d.files[n-1].id.Offset)
	}
	d.synced = len(d.log)
	h := machine.History{Start: d.start, End: d.start, Checkpoints: d.list()}
	if n := len(d.files); n > 0 {
		if voters, _, err := parseFile(d.files[n-1].data); err != nil {
			panic(err)
		} else if voters != nil {
			h.Voters = []machine.VotersAt{{Offset: d.files[n-1].id.Offset - 1, Voters: voters}}
		}
	}
	for _, b := range d.log {
		header, err := record.ParseHeader(b.bytes)
		if err == nil {
			err = h.Note(b.bytes, &header)
		}
		if err != nil {
			panic(err)
		}
	}
	return h
}

func (d *disk) restart(offset int64) { d.start, d.log, d.synced = offset, nil, 0 }

func (d *disk) list() (out []machine.Checkpoint) {
	for _, f := range d.files {
		out = append(out, machine.Checkpoint{ID: f.id, Size: int64(len(f.data))})
	}
	return out
}

// WritePiece collects a checkpoint; with the last piece the log begins behind it.
func (d *disk) WritePiece(p *machine.Piece) (*machine.Fetched, error) {
	if err := d.burn(); err != nil {
		return nil, err
	}
	if p.Position == 0 {
		d.part = file{id: p.ID}
	}
	if d.part.id != p.ID || int64(len(d.part.data)) != p.Position {
		return nil, fmt.Errorf("piece of %s at %d, the file is %s and has %d", p.ID, p.Position, d.part.id, len(d.part.data))
	}
	d.part.data = append(d.part.data, p.Data...)
	if !p.Last {
		return nil, nil
	}
	voters, _, err := parseFile(d.part.data)
	if err != nil {
		return &machine.Fetched{ID: p.ID}, nil
	}
	d.files = []file{d.part}
	d.part = file{}
	if err := d.burn(); err != nil {
		d.w.Sometimes("crash between a fetched checkpoint and the log behind it")
		return nil, err
	}
	d.restart(p.ID.Offset)
	return &machine.Fetched{ID: p.ID, Whole: true, Voters: voters}, nil
}

// keep writes a checkpoint of a state machine; clean drops what is older, and the log that it stands for.
func (d *disk) keep(id machine.CheckpointID, voters machine.Voters, s state, clean bool) {
	d.files = append(d.files, file{id, makeFile(id, voters, s)})
	if !clean {
		return
	}
	d.files = d.files[len(d.files)-1:]
	n := 0
	for n < len(d.log) && d.log[n].end <= id.Offset {
		n++
	}
	d.log, d.start, d.synced = d.log[n:], id.Offset, max(d.synced-n, 0)
	d.w.Sometimes("log cleaned")
}

func (d *disk) format(voters machine.Voters) {
	d.files = []file{{machine.CheckpointID{}, makeFile(machine.CheckpointID{}, voters, state{})}}
}

// state is a state machine: how much it has read, and the sum of it.
type state struct {
	next  int64
	epoch int32 // of the last record
	sum   uint64
}

func (s *state) apply(value []byte) {
	h := fnv.New64a()
	h.Write(binary.BigEndian.AppendUint64(nil, s.sum))
	h.Write(value)
	s.sum = h.Sum64()
}

func makeFile(id machine.CheckpointID, voters machine.Voters, s state) []byte {
	header := []machine.Control{{Kind: record.ControlSnapshotHeader, Body: &message.SnapshotHeaderRecord{}}}
	if voters != nil {
		header = append(header, machine.VotersControls(voters)...)
	}
	out, err := machine.AppendControls(nil, 0, id.Epoch, 0, header...)
	if err != nil {
		panic(err)
	}
	var b record.Builder
	b.Reset(out)
	b.Append(0, nil, binary.BigEndian.AppendUint64(nil, s.sum), nil)
	b.Seal(record.NoProducer())
	out = b.Release()
	out, err = machine.AppendControls(out, 1, id.Epoch, 0, machine.Control{Kind: record.ControlSnapshotFooter, Body: &message.SnapshotFooterRecord{}})
	if err != nil {
		panic(err)
	}
	return out
}

func parseFile(data []byte) (voters machine.Voters, sum uint64, err error) {
	whole := false
	err = machine.ReadBatches(data, func(b machine.Batch) error {
		sum = binary.BigEndian.Uint64(b.Values[0])
		return nil
	}, func(_ int64, kind record.ControlType, value []byte) (err error) {
		switch kind {
		case record.ControlKRaftVoters:
			voters, err = machine.ParseVoters(value)
		case record.ControlSnapshotFooter:
			whole = true
		}
		return err
	})
	if err == nil && !whole {
		err = errors.New("no footer")
	}
	return voters, sum, err
}
