package driver

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
)

// follow catches up with the quorum's commits and leadership, and writes a snapshot if one is due.
func (d *Driver) follow(now time.Time) {
	if d.broken != nil {
		return
	}
	if err := d.quorum.Err(); err != nil {
		d.fail(err)
		return
	}
	if err := d.pollQuorum(now); err != nil && d.broken == nil && !errors.Is(err, ErrNotController) {
		d.o.Logger.Error("this node leads the quorum, and cannot begin to", "err", err)
		d.beginAt = now.Add(time.Second)
	}
	d.checkpointIfDue(now)
}

// pollQuorum reads the committed records and the current leader. A new leader reads all of them before it becomes the
// active controller.
func (d *Driver) pollQuorum(now time.Time) error {
	d.beginAt = time.Time{}
	if d.lead != nil {
		d.release()
	}
	if d.lead != nil {
		return nil
	}
	leader := d.quorum.Leader()
	if q := d.o.Quorum; q != nil && q.NewLeader != nil && leader != d.leader {
		d.leader = leader
		defer q.NewLeader(leader) // deferred: if this node is the leader, it activates first
	}
	if err := d.read(false); err != nil {
		d.fail(err)
		return d.broken
	}
	if leader.LeaderID != d.o.NodeID {
		return nil
	}
	return d.activate(now, leader.Epoch)
}

// read applies what is committed and was not read yet.
func (d *Driver) read(first bool) error {
	if !first && d.next >= d.quorum.HighWatermark() {
		return nil
	}
	again := false
	next, err := d.quorum.Read(d.next, func(b raft.Batch) error {
		if b.Checkpoint != nil && !again { // a snapshot replaces all earlier state
			again, d.loader = true, image.NewLoader(image.Empty())
		}
		return d.load(b)
	})
	if err != nil {
		return fmt.Errorf("read the metadata log: %w", err)
	}
	d.next = next
	d.publishImage(d.loader.Take())
	d.reached(next)
	return nil
}

// load applies one batch.
func (d *Driver) load(b raft.Batch) error {
	for i, value := range b.Values {
		offset, epoch := b.BaseOffset+int64(i), b.Epoch
		if b.Checkpoint != nil {
			offset, epoch = b.Checkpoint.Offset-1, b.Checkpoint.Epoch
		}
		rec, err := image.ParseRecord(value)
		if err != nil {
			return fmt.Errorf("record at offset %d: %w", offset, err)
		}
		if err := d.loader.Apply(offset, epoch, rec); err != nil {
			return err
		}
		d.written += int64(len(value))
	}
	d.lastTimestamp = b.Timestamp
	return nil
}

// publishImage makes img the committed image and publishes it. Inside a metadata transaction delta is nil, and nothing
// happens.
func (d *Driver) publishImage(delta *image.Delta, img *image.Image) {
	if delta == nil {
		return
	}
	if delta.Base() != d.img { // the image was loaded from a snapshot
		delta = image.Between(d.img, img)
	}
	d.img = img
	d.newest.Store(img)
	for _, publish := range d.publish {
		publish(img, delta)
	}
}

// fail stops the driver after an error of the metadata log. The content of the disk is unknown until a restart.
func (d *Driver) fail(err error) {
	if errors.Is(err, raft.ErrClosed) {
		return
	}
	d.broken = fmt.Errorf("controller: metadata log failed, restart the broker: %w", err)
	if d.lead != nil {
		d.deactivate(d.broken)
	}
	d.o.Logger.Error("metadata log failed", "offset", d.quorum.EndOffset(), "err", err)
	if d.o.OnFailure != nil {
		d.o.OnFailure(d.broken)
	}
}
