package raft

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// These methods serve the state machine above the quorum. It reads committed records, appends while it leads, and
// writes snapshots. The one goroutine that owns the state machine calls them.

// Read calls yield for the committed batches from an offset on, and returns the next offset to read. If the log no
// longer has that offset, it begins with a snapshot, which replaces all earlier state.
func (n *Node) Read(from int64, yield func(Batch) error) (next int64, err error) {
	high := n.HighWatermark()
	if id, ok := n.checkpointFor(from); ok {
		if _, err := ReadCheckpoint(n.o.FS, n.o.Dir, id, func(b Batch) error {
			b.Checkpoint = &id
			return yield(b)
		}); err != nil {
			if newer, ok := n.checkpointFor(from); ok && newer != id && errors.Is(err, fs.ErrNotExist) {
				return n.Read(from, yield) // a fetched snapshot has replaced it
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
			return next, nil // a fetched snapshot has replaced the log meanwhile; the next Read begins with it
		}
	}
	return next, err
}

// checkpointFor returns the newest snapshot if a read from this offset must begin with it. That is so if nothing was
// read yet, or the log starts after the offset.
func (n *Node) checkpointFor(from int64) (id CheckpointID, ok bool) {
	n.stepLock <- struct{}{}
	defer func() { <-n.stepLock }()
	if len(n.files) == 0 || (from > 0 && from >= n.o.Log.StartOffset()) {
		return id, false
	}
	return newest(n.files), true
}

// Append appends values atomically as one batch in the given epoch, and returns the offset of the last. They are
// committed when the high watermark passes that offset. The values are not kept.
//
// A full disk only rejects the records (vfs.IsFull). Any other disk error stops the node.
func (n *Node) Append(now time.Time, epoch int32, values [][]byte) (last int64, err error) {
	return n.AppendAt(now, epoch, -1, values)
}

// AppendAt is Append for records that contain their own offset. The first record gets the offset base, or the error is
// ErrMoved. That can happen because a voter change may have been appended since the call of EndOffset.
func (n *Node) AppendAt(now time.Time, epoch int32, base int64, values [][]byte) (last int64, err error) {
	n.stepLock <- struct{}{}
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
	if err := n.applyEffects(now, nil, e); err != nil {
		return 0, err
	}
	return last, nil
}

// Upgrade raises kraft.version to 1; see machine.Machine.Upgrade. The change is committed with the next record at the latest.
func (n *Node) Upgrade(now time.Time, epoch int32, validateOnly bool) error {
	n.stepLock <- struct{}{}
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
	return n.applyEffects(now, nil, e)
}

// WriteCheckpoint writes a snapshot of the state machine, covering all offsets below id.Offset, and then applies
// retention. next returns one value per call, until it returns false. The quorum keeps running meanwhile.
func (n *Node) WriteCheckpoint(now time.Time, id CheckpointID, lastTimestamp int64, next func() ([]byte, bool, error)) error {
	if high := n.HighWatermark(); id.Offset > high {
		panic(fmt.Sprintf("raft: checkpoint %s ahead of the high watermark %d", id, high))
	}
	n.stepLock <- struct{}{}
	voters := n.m.Log().VotersBelow(id.Offset)
	err := n.writeDeferred(now) // a snapshot must not be ahead of the log
	<-n.stepLock
	if err != nil {
		return err
	}
	if err := writeCheckpoint(n.o.FS, n.o.Dir, id, voters, now.UnixMilli(), lastTimestamp, next); err != nil {
		return err
	}
	n.stepLock <- struct{}{}
	defer n.release()
	return n.clean(now, n.o.Retention)
}

// DropHistory removes all snapshots but the newest, and the finished segments below it.
func (n *Node) DropHistory(now time.Time) error {
	n.stepLock <- struct{}{}
	defer n.release()
	return n.clean(now, Retention{Bytes: 0, Age: -1})
}

// clean removes the expired snapshots, and then the part of the log that only they needed.
func (n *Node) clean(now time.Time, keep Retention) (err error) {
	if err := n.list(); err != nil {
		return err
	}
	expired := keep.expired(n.files, n.o.Log.Size(), now)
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

// Close gives up leadership and makes everything durable. A leader with other voters resigns, and waits for a new
// leader, at most for one request timeout.
func (n *Node) Close(now time.Time) error { return n.close(now, n.o.Transport != nil) }

// CloseWithAll is Close for when all nodes of the quorum stop. It does not hand over the leadership.
func (n *Node) CloseWithAll(now time.Time) error { return n.close(now, false) }

// GiveUp stops Close from waiting for a new leader. Call it when too few voters are left to elect one.
func (n *Node) GiveUp() {
	n.stepLock <- struct{}{}
	defer n.release()
	if !isClosed(n.stopped) {
		close(n.stopped)
	}
}

func (n *Node) close(now time.Time, handOver bool) error {
	n.stepLock <- struct{}{}
	if n.closed {
		n.release()
		return nil
	}
	if n.m != nil && n.failed == nil && handOver {
		_ = n.step(now, machine.Stop{}) // fail has noted it
		stopped, timeout := n.stopped, n.o.machine(nil).RequestTimeout
		n.release()
		wait.Pause(stopped, timeout)
		n.stepLock <- struct{}{}
	}
	n.closed = true
	n.end(ErrClosed)
	err := errors.Join(n.dropPart(), n.o.Log.Close(now))
	n.release()
	return err
}
