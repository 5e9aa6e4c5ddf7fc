package raft

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// disk applies the disk effects of one step. It implements machine.Disk.
type disk struct {
	n    *Node
	now  time.Time
	full error // the error of an append that found the disk full
}

func (d *disk) WriteElection(e machine.Election) error {
	s := QuorumState{LeaderID: e.Leader, LeaderEpoch: e.Epoch, VotedID: e.Voted.ID, VotedDirectoryID: e.Voted.DirectoryID, Version: 1}
	if d.n.m.KRaftVersion() == 0 {
		s.Version = 0
		s.VotedDirectoryID = wire.UUID{}
		s.CurrentVoters = d.n.m.Voters().IDs()
	}
	return d.n.deferred.vote(s, writeState(d.n.o.FS, d.n.o.Dir, s))
}

func (d *disk) CaughtUp() error { return d.n.caughtUp() }

func (d *disk) Truncate(offset int64) error { return d.n.o.Log.Truncate(offset, d.now) }

// Append implements machine.Disk. On a full disk nothing is written, and a later append may succeed.
func (d *disk) Append(batches []byte) (full bool, err error) {
	err = d.n.writeDeferred(d.now)
	if err == nil {
		err = d.n.o.Log.Append(batches, d.now)
	}
	err = d.n.deferred.append(batches, err)
	if vfs.IsFull(err) {
		d.full = err
		return true, nil
	}
	return false, err
}

func (d *disk) Flush() error { return d.n.o.Log.Flush(d.now) }

// WritePiece implements machine.Disk. A snapshot gets its final name when it is complete and synced. If the process
// dies before the log is reset, the next startup does that.
func (d *disk) WritePiece(p *machine.Piece) (*machine.Fetched, error) {
	n := d.n
	name := n.o.path(p.ID.String())
	if p.Position == 0 {
		if err := n.dropPart(); err != nil {
			return nil, err
		}
		f, err := n.o.FS.Open(name+fetchedSuffix, vfs.Create|vfs.Truncated)
		if err != nil {
			return nil, err
		}
		n.part = f
	}
	if n.part == nil || n.part.Size() != p.Position {
		return nil, fmt.Errorf("raft: a piece of checkpoint %s begins at %d, and the file does not end there", p.ID, p.Position)
	}
	if _, err := n.part.Append(p.Data); err != nil || !p.Last {
		return nil, err
	}
	if err := n.part.Sync(); err != nil {
		return nil, err
	}
	if err := n.dropPart(); err != nil {
		return nil, err
	}
	fetched := &machine.Fetched{ID: p.ID}
	voters, err := readCheckpoint(n.o.FS, n.o.Dir, p.ID.String()+fetchedSuffix, nil)
	if err != nil {
		n.o.Logger.Warn("a fetched checkpoint is damaged", "err", err)
		return fetched, n.o.FS.Remove(name + fetchedSuffix)
	}
	fetched.Whole, fetched.Voters = true, voters
	return fetched, errors.Join(n.adopt(name), n.restartLog(p.ID, d.now))
}

// dropPart closes the file of the snapshot that is being fetched.
func (n *Node) dropPart() error {
	if n.part == nil {
		return nil
	}
	f := n.part
	n.part = nil
	return f.Close()
}

func (n *Node) adopt(name string) error {
	if err := n.o.FS.Rename(name+fetchedSuffix, name+checkpointSuffix); err != nil {
		return err
	}
	return n.o.FS.SyncDir(n.o.Dir)
}

// restartLog empties the log so that it begins at the end of a snapshot, and removes the older snapshots.
func (n *Node) restartLog(id CheckpointID, now time.Time) (err error) {
	if err := n.o.Log.RestartAt(id.Offset, now); err != nil {
		return err
	}
	if err := n.list(); err != nil {
		return err
	}
	for len(n.files) > 0 && n.files[0].ID != id {
		if err := n.o.FS.Remove(n.o.path(n.files[0].ID.String() + checkpointSuffix)); err != nil {
			return err
		}
		n.files = n.files[1:]
	}
	return nil
}

func (n *Node) list() error {
	infos, err := n.o.FS.List(n.o.Dir)
	n.files = finished(infos)
	return err
}

// fill reads the log or snapshot bytes into a response, because the machine does no I/O.
func (n *Node) fill(a *machine.Reply) error {
	if a.Read == nil {
		return nil
	}
	switch resp := a.Response.(type) {
	case *message.FetchResponse:
		data, err := n.o.Log.Read(nil, a.Read.From, int(a.Read.MaxBytes))
		resp.Responses[0].Partitions[0].Records = data
		return err
	case *message.FetchSnapshotResponse:
		p := &resp.Topics[0].Partitions[0]
		f, err := n.o.FS.Open(n.o.path(a.Read.Checkpoint.String()+checkpointSuffix), 0)
		if err != nil {
			return err
		}
		data := make([]byte, min(int64(a.Read.MaxBytes), p.Size-p.Position))
		_, err = f.ReadAt(data, p.Position)
		p.UnalignedRecords = data
		return errors.Join(err, f.Close())
	}
	return nil
}
