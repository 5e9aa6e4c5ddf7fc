package raft

import (
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// ReadCheckpoint reads a whole snapshot. It passes the data batches to yield, which may be nil, and returns the voters,
// which are nil under kraft.version 0. A snapshot without a header or footer is damaged.
func ReadCheckpoint(fsys vfs.FS, dir string, id CheckpointID, yield func(Batch) error) (voters Voters, err error) {
	return readCheckpoint(fsys, dir, id.String()+checkpointSuffix, yield)
}

func readCheckpoint(fsys vfs.FS, dir, name string, yield func(Batch) error) (voters Voters, err error) {
	b, err := vfs.ReadFile(fsys, dir+"/"+name)
	if err != nil {
		return nil, err
	}
	var header, footer bool
	controls := func(_ int64, kind record.ControlType, value []byte) (err error) {
		switch kind {
		case record.ControlSnapshotHeader:
			header = true
		case record.ControlSnapshotFooter:
			footer = true
		case record.ControlKRaftVoters:
			voters, err = machine.ParseVoters(value)
		}
		return err
	}
	data := func(batch Batch) error {
		if !header {
			return errors.New("data before the snapshot header")
		}
		if yield == nil {
			return nil
		}
		return yield(batch)
	}
	if err := machine.ReadBatches(b, data, controls); err != nil {
		return nil, &damageError{fmt.Errorf("raft: checkpoint %s: %w", name, err)}
	}
	if !header || !footer {
		return nil, &damageError{fmt.Errorf("raft: checkpoint %s is not complete: header %t, footer %t", name, header, footer)}
	}
	return voters, nil
}
