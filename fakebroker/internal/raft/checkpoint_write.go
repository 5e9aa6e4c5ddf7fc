package raft

import (
	"errors"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// maxCheckpointBatch limits the size of a snapshot's data batches.
const maxCheckpointBatch = 1 << 20

// writeCheckpoint writes a snapshot durably. voters is nil under kraft.version 0. timestamp is the current time, and
// lastTimestamp that of the last record in the snapshot, both in ms. next returns the values one by one; they are not
// kept.
func writeCheckpoint(fsys vfs.FS, dir string, id CheckpointID, voters Voters, timestamp, lastTimestamp int64,
	next func() (value []byte, ok bool, err error)) error {
	name := dir + "/" + id.String()
	f, err := fsys.Open(name+partSuffix, vfs.Create|vfs.Truncated)
	if err != nil {
		return err
	}
	w := checkpointWriter{f: f, epoch: id.Epoch, timestamp: timestamp}
	err = w.write(voters, lastTimestamp, next)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, fsys.Remove(name+partSuffix))
	}
	if err := fsys.Rename(name+partSuffix, name+checkpointSuffix); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

type checkpointWriter struct {
	f         vfs.File
	epoch     int32
	timestamp int64
	offset    int64 // of the next record in the file
}

func (w *checkpointWriter) write(voters Voters, lastTimestamp int64, next func() ([]byte, bool, error)) error {
	header := []machine.Control{{Kind: record.ControlSnapshotHeader, Body: &message.SnapshotHeaderRecord{LastContainedLogTimestamp: lastTimestamp}}}
	if voters != nil {
		header = append(header, machine.VotersControls(voters)...)
	}
	if err := w.control(header...); err != nil {
		return err
	}
	var b record.Builder
	b.Reset(nil)
	for {
		value, ok, err := next()
		if err != nil {
			return err
		}
		if ok && b.Count() > 0 && b.TryAppend(maxCheckpointBatch, w.timestamp, nil, value, nil) {
			continue
		}
		if err := w.data(&b); err != nil {
			return err
		}
		if !ok {
			break
		}
		b.Append(w.timestamp, nil, value, nil) // the first of a batch, however large
	}
	return w.control(machine.Control{Kind: record.ControlSnapshotFooter, Body: &message.SnapshotFooterRecord{}})
}

// data writes the batch that b holds and starts the next one.
func (w *checkpointWriter) data(b *record.Builder) error {
	if b.Count() == 0 {
		return nil
	}
	n := int64(b.Count())
	batch := b.Seal(record.NoProducer())
	record.PatchBase(batch, w.offset, w.epoch)
	w.offset += n
	_, err := w.f.Append(batch)
	b.Reset(b.Release()[:0])
	return err
}

func (w *checkpointWriter) control(controls ...machine.Control) error {
	batch, err := machine.AppendControls(nil, w.offset, w.epoch, w.timestamp, controls...)
	if err != nil {
		return err
	}
	w.offset += int64(len(controls))
	_, err = w.f.Append(batch)
	return err
}
