package raft

import (
	"bytes"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// A node alone writes a little whenever it starts: its vote, the record of its leadership, and what the controller says of this
// start. On a full disk that is put off, so that the records there are can be read:
//
//	Start ... Started   no room: kept in memory, and taken for written
//	after that          no room: refused; what was put off is written first, in its order
//
// If the process ends before there is room, the next start writes the same again, in the same epoch. Nobody else has heard of it,
// and the log has no record of that epoch. The leader epochs of partitions are given again, too; their only replica is here.
// With other nodes nothing is put off: they go by what this one has promised.

// putOff is what a start on a full disk still has to write.
type putOff struct {
	allowed bool
	state   *QuorumState
	batches [][]byte
}

func (p *putOff) some() bool { return p.state != nil || len(p.batches) > 0 }

// vote keeps a state that had no room.
func (p *putOff) vote(s QuorumState, err error) error {
	if !p.allowed || !vfs.IsFull(err) {
		return err
	}
	p.state = &s
	return nil
}

// append keeps batches that had no room.
func (p *putOff) append(batches []byte, err error) error {
	if !p.allowed || !vfs.IsFull(err) {
		return err
	}
	p.batches = append(p.batches, bytes.Clone(batches))
	return nil
}

// catchUp writes what was put off. The slot is held.
func (n *Node) catchUp(now time.Time) error {
	p := &n.putOff
	if !p.some() {
		return nil
	}
	if p.state != nil {
		if err := writeState(n.o.FS, n.o.Dir, *p.state); err != nil {
			return err
		}
		p.state = nil
	}
	for len(p.batches) > 0 {
		if err := n.o.Log.Append(p.batches[0], now); err != nil {
			return err
		}
		p.batches = p.batches[1:]
	}
	if err := n.o.Log.Flush(now); err != nil {
		return err
	}
	n.o.Log.SetHighWatermark(n.HighWatermark())
	return nil
}

// Started says that the start is over: from now on a full disk refuses records.
func (n *Node) Started() {
	n.slot <- struct{}{}
	defer n.release()
	first := n.putOff.allowed
	if n.putOff.allowed = false; first && n.putOff.some() {
		n.o.Logger.Error("the disk is full: the start is written to the metadata log when there is room, until then the metadata cannot change; free some space",
			"dir", n.o.Dir)
	}
}

// Behind reports whether a start on a full disk has still to be written. CatchUp tries that.
func (n *Node) Behind() bool {
	n.slot <- struct{}{}
	defer n.release()
	return n.putOff.some() && n.failed == nil && !n.closed
}

// CatchUp writes what the start has put off, if there is room now.
func (n *Node) CatchUp(now time.Time) error {
	n.slot <- struct{}{}
	defer n.release()
	if n.failed != nil || n.closed {
		return n.failed
	}
	err := n.catchUp(now)
	if err != nil && !vfs.IsFull(err) {
		n.fail(err)
	}
	return err
}
