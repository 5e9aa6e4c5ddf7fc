package storage

import (
	"errors"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// SyncLogStarts makes the log start offsets of logs durable, with one checkpoint for each log dir. Call it after
// DeleteRecordsTo and RaiseLogStart, before the new offset is sent in a response. Otherwise a crash could bring the
// records back.
//
// A full disk is no error, because deleting records is a way to free space. The log dir logs it, and writes the
// checkpoint later.
func SyncLogStarts(logs ...*Log) (err error) {
	var done []string
	for _, l := range logs {
		if ended := l.usable(); ended != nil {
			err = errors.Join(err, ended)
			continue
		}
		if dir := l.LogDir(); l.checkpoint != nil && !slices.Contains(done, dir) {
			done = append(done, dir)
			if e := l.checkpoint(dir); !vfs.IsFull(e) {
				err = errors.Join(err, e)
			}
		}
	}
	return err
}
