package raft

import (
	"bytes"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// A single node writes a little at every startup: its vote, the LeaderChange record, and the controller's records about
// the startup. On a full disk it defers these writes, so that the stored data can still be read:
//
//	from Start to Started   a write that finds the disk full is kept in memory, and counts as written
//	after Started           such a write is rejected; the deferred writes go first, in their order
//
// If the process ends before there is space, the next startup writes the same again, in the same epoch. That is safe
// because no other node has seen the epoch, and the log has no record of it. The partitions' leader epochs are reused
// too, and their only replica is on this node. With several nodes nothing is deferred, because the others rely on what
// this one has acknowledged.

// deferredWrites are the writes that a startup on a full disk still has to make.
type deferredWrites struct {
	allowed bool
	state   *QuorumState
	batches [][]byte
}

func (p *deferredWrites) pending() bool { return p.state != nil || len(p.batches) > 0 }

// vote defers a write of quorum-state that failed with err, if the disk is full and deferring is allowed.
func (p *deferredWrites) vote(s QuorumState, err error) error {
	if !p.allowed || !vfs.IsFull(err) {
		return err
	}
	p.state = &s
	return nil
}

// append defers an append that failed with err, if the disk is full and deferring is allowed.
func (p *deferredWrites) append(batches []byte, err error) error {
	if !p.allowed || !vfs.IsFull(err) {
		return err
	}
	p.batches = append(p.batches, bytes.Clone(batches))
	return nil
}

// writeDeferred makes the deferred writes. The caller holds stepLock.
func (n *Node) writeDeferred(now time.Time) error {
	p := &n.deferred
	if !p.pending() {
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

// Started marks the end of the startup. From now on, a full disk rejects records.
func (n *Node) Started() {
	n.stepLock <- struct{}{}
	defer n.release()
	first := n.deferred.allowed
	n.deferred.allowed = false
	if first && n.deferred.pending() {
		n.o.Logger.Error("the disk is full: the start is written to the metadata log when there is room, "+
			"until then the metadata cannot change; free some space",
			"dir", n.o.Dir)
	}
}

// HasDeferred reports whether a startup on a full disk has left writes for WriteDeferred.
func (n *Node) HasDeferred() bool {
	n.stepLock <- struct{}{}
	defer n.release()
	return n.deferred.pending() && n.failed == nil && !n.closed
}

// WriteDeferred makes the writes that the startup has deferred, if the disk has space now.
func (n *Node) WriteDeferred(now time.Time) error {
	n.stepLock <- struct{}{}
	defer n.release()
	if n.failed != nil || n.closed {
		return n.failed
	}
	err := n.writeDeferred(now)
	if err != nil && !vfs.IsFull(err) {
		n.fail(err)
	}
	return err
}
