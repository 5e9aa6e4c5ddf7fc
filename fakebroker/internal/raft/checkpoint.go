package raft

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Suffixes of snapshot files: a finished one, one being written, and one being fetched from the leader.
const (
	checkpointSuffix = ".checkpoint"
	partSuffix       = ".checkpoint.part"
	fetchedSuffix    = ".fetched" + partSuffix
)

// CheckpointFile is one finished snapshot in the metadata log's directory.
type CheckpointFile struct {
	ID      CheckpointID
	Size    int64 // bytes
	ModTime time.Time
}

// parseCheckpointName reads <20 digits>-<10 digits>.checkpoint.
func parseCheckpointName(name string) (id CheckpointID, ok bool) {
	stem, ok := strings.CutSuffix(name, checkpointSuffix)
	offset, epoch, found := strings.Cut(stem, "-")
	wellSized := len(offset) == 20 && len(epoch) == 10
	if !ok || !found || !wellSized {
		return id, false
	}
	o, err1 := strconv.ParseInt(offset, 10, 64)
	e, err2 := strconv.ParseInt(epoch, 10, 32)
	id = CheckpointID{Offset: o, Epoch: int32(e)}
	return id, err1 == nil && err2 == nil && id.String() == stem // reject a sign, which ParseInt accepts
}

// ListCheckpoints returns the finished snapshots in a directory, oldest first. It removes the partial ones that a crash
// has left, so the directory must not be in use.
func ListCheckpoints(fsys vfs.FS, dir string) ([]CheckpointFile, error) {
	infos, err := fsys.List(dir)
	if err != nil {
		return nil, err
	}
	for _, info := range infos {
		if strings.HasSuffix(info.Name, partSuffix) {
			if err := fsys.Remove(dir + "/" + info.Name); err != nil {
				return nil, err
			}
		}
	}
	return finished(infos), nil
}

// finished returns the finished snapshots of a listing, oldest first. It ignores those that are still being written or
// fetched.
func finished(infos []vfs.Info) (files []CheckpointFile) {
	for _, info := range infos {
		if id, ok := parseCheckpointName(info.Name); ok {
			files = append(files, CheckpointFile{id, info.Size, info.ModTime})
		}
	}
	slices.SortFunc(files, func(a, b CheckpointFile) int { return a.ID.Compare(b.ID) })
	return files
}

// newest returns the last of the snapshots that finished returns, or the zero id if there is none.
func newest(files []CheckpointFile) CheckpointID {
	if len(files) == 0 {
		return CheckpointID{}
	}
	return files[len(files)-1].ID
}

// Retention is metadata.max.retention.bytes and metadata.max.retention.ms. -1 means no limit.
type Retention struct {
	Bytes int64
	Age   time.Duration
}

// expired returns how many of the oldest snapshots may be deleted, given the size of the log. The newest always stays.
func (r Retention) expired(files []CheckpointFile, logSize int64, now time.Time) int {
	total := logSize
	for _, f := range files {
		total += f.Size
	}
	n := 0
	for n < len(files)-1 {
		f := files[n]
		tooMuch := r.Bytes >= 0 && total > r.Bytes
		tooOld := r.Age >= 0 && now.Sub(f.ModTime) > r.Age
		if !tooMuch && !tooOld {
			break
		}
		total -= f.Size
		n++
	}
	return n
}
