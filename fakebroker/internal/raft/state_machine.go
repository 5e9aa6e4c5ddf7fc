package raft

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// What the state machine above the quorum does with it: read what is committed, write while it leads, and replace the past by
// checkpoints.

// Read implements Quorum.
func (n *Node) Read(from int64, yield func(Batch) error) (next int64, err error) {
	high := n.HighWatermark()
	if id, ok := n.checkpointFor(from); ok {
		if _, err := ReadCheckpoint(n.o.FS, n.o.Dir, id, func(b Batch) error {
			b.Checkpoint = &id
			return yield(b)
		}); err != nil {
			if newer, ok := n.checkpointFor(from); ok && newer != id && errors.Is(err, fs.ErrNotExist) {
				return n.Read(from, yield) // a fetched one has replaced it
			}
			return from, err
		}
		from = id.Offset
	}
	next = from
	err = ReplayLog(n.o.Log, from, high, func(batch []byte, h *record.BatchHeader) error {
		if h.NextOffset() > high {
			return nil
		}
		if !h.Control() && h.BaseOffset >= from {
			if err := machine.ReadBatches(batch, yield, nil); err != nil {
				return err
			}
		}
		next = h.NextOffset()
		return nil
	})
	if errors.Is(err, errcode.OffsetOutOfRange) || errors.Is(err, errcode.KafkaStorageError) { // the offset is gone, or its file
		if id, ok := n.checkpointFor(next); ok && id.Offset > next {
			return next, nil // a fetched checkpoint has replaced the log meanwhile: the next Read begins with it
		}
	}
	return next, err
}

// checkpointFor is the newest checkpoint, if a reader has to begin with it: it has read nothing yet, or the log has been cut
// off before it came there.
func (n *Node) checkpointFor(from int64) (id CheckpointID, ok bool) {
	n.slot <- struct{}{}
	defer func() { <-n.slot }()
	if len(n.files) == 0 || from > 0 && from >= n.o.Log.StartOffset() {
		return id, false
	}
	return n.files[len(n.files)-1].ID, true
}

// Append implements Quorum. A disk that is only full refuses the records and keeps the rest (vfs.IsFull); every other error of
// the disk ends the node.
func (n *Node) Append(now time.Time, epoch int32, values [][]byte) (last int64, err error) {
	return n.AppendAt(now, epoch, -1, values)
}

// AppendAt is Append for records that contain their own offset: the first gets base, or nothing is appended and the error is
// ErrMoved. A change of the voters is a record of the log, too, and may have come since EndOffset was asked.
func (n *Node) AppendAt(now time.Time, epoch int32, base int64, values [][]byte) (last int64, err error) {
	n.slot <- struct{}{}
	defer n.release()
	switch {
	case n.closed:
		return 0, fmt.Errorf("%w: append in epoch %d, this node is closed", ErrNotLeader, epoch)
	case n.failed != nil:
		return 0, n.failed
	case len(values) == 0:
		return 0, errors.New("raft: append of nothing")
	case base >= 0 && base != n.m.Log().End:
		return 0, fmt.Errorf("%w: the next offset is %d, the records were made for %d", ErrMoved, n.m.Log().End, base)
	}
	last, e, err := n.m.Append(now, epoch, values)
	if err != nil {
		return 0, err
	}
	if err := n.carryOut(now, nil, e); err != nil {
		return 0, err
	}
	return last, nil
}

// Upgrade raises kraft.version to 1; see machine.Machine.Upgrade. The change is committed with the next record at the latest.
func (n *Node) Upgrade(now time.Time, epoch int32, validateOnly bool) error {
	n.slot <- struct{}{}
	defer n.release()
	switch {
	case n.closed:
		return fmt.Errorf("%w: upgrade in epoch %d, this node is closed", ErrNotLeader, epoch)
	case n.failed != nil:
		return n.failed
	}
	e, err := n.m.Upgrade(now, epoch, validateOnly)
	if err != nil {
		return err
	}
	return n.carryOut(now, nil, e)
}

// WriteCheckpoint implements Quorum, and removes what retention does not keep. The quorum goes on meanwhile.
func (n *Node) WriteCheckpoint(now time.Time, id CheckpointID, lastTimestamp int64, next func() ([]byte, bool, error)) error {
	if high := n.HighWatermark(); id.Offset > high {
		panic(fmt.Sprintf("raft: checkpoint %s ahead of the high watermark %d", id, high))
	}
	n.slot <- struct{}{}
	voters := n.m.Log().VotersBelow(id.Offset)
	err := n.catchUp(now) // a checkpoint must not be ahead of the log
	<-n.slot
	if err != nil {
		return err
	}
	if err := writeCheckpoint(n.o.FS, n.o.Dir, id, voters, now.UnixMilli(), lastTimestamp, next); err != nil {
		return err
	}
	n.slot <- struct{}{}
	defer n.release()
	return n.clean(now)
}

// clean removes expired checkpoints, then the part of the log that only they needed.
func (n *Node) clean(now time.Time) (err error) {
	if err := n.list(); err != nil {
		return err
	}
	expired := n.o.Retention.expired(n.files, n.o.Log.Size(), now)
	for _, f := range n.files[:expired] {
		if err := n.o.FS.Remove(n.o.path(f.ID.String() + checkpointSuffix)); err != nil {
			return err
		}
	}
	n.files = n.files[expired:]
	if len(n.files) > 0 && n.files[0].ID.Offset > n.o.Log.StartOffset() {
		err = n.o.Log.DeleteBefore(n.files[0].ID.Offset)
	}
	n.m.Kept(n.o.Log.StartOffset(), sizes(n.files))
	return err
}

// Close implements Quorum. A leader of others tells them, and waits until one of them leads, for one request's patience at
// most.
func (n *Node) Close(now time.Time) error { return n.close(now, n.o.Transport != nil) }

// CloseWithAll is Close when all nodes of the quorum end: nobody is to take over.
func (n *Node) CloseWithAll(now time.Time) error { return n.close(now, false) }

// GiveUp ends the wait of Close for another leader: too few voters are left to elect one.
func (n *Node) GiveUp() {
	n.slot <- struct{}{}
	defer n.release()
	if !isClosed(n.stopped) {
		close(n.stopped)
	}
}

func (n *Node) close(now time.Time, handOver bool) error {
	n.slot <- struct{}{}
	if n.closed {
		n.release()
		return nil
	}
	if n.m != nil && n.failed == nil && handOver {
		_ = n.step(now, machine.Stop{}) // fail has noted it
		stopped, patience := n.stopped, n.o.machine(nil).RequestTimeout
		n.release()
		timer := time.NewTimer(patience)
		select {
		case <-stopped:
		case <-timer.C:
		}
		timer.Stop()
		n.slot <- struct{}{}
	}
	n.closed = true
	n.end(ErrClosed)
	err := errors.Join(n.dropPart(), n.o.Log.Close(now))
	n.release()
	return err
}
