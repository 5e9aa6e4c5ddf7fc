package storage

import (
	"errors"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Suffixes of the files of a segment. The name before the suffix is the
// segment's base offset in 20 digits.
const (
	logSuffix       = ".log"       // record batches
	indexSuffix     = ".index"     // offset -> position
	timeIndexSuffix = ".timeindex" // timestamp -> offset
	txnIndexSuffix  = ".txnindex"  // aborted transactions
	snapshotSuffix  = ".snapshot"  // producer state at the base offset

	deletedSuffix = ".deleted" // appended: waits to be removed
	cleanedSuffix = ".cleaned" // appended: half-written result of a compaction
	swapSuffix    = ".swap"    // appended: finished result, about to replace its sources
)

// LockFile is the file in a log directory that a running broker keeps locked.
const LockFile = ".lock"

// segmentSuffixes are the files that belong to one segment, in the order in
// which they are deleted: without its .log a segment does not exist.
var segmentSuffixes = [...]string{logSuffix, indexSuffix, timeIndexSuffix, txnIndexSuffix}

func offsetName(offset int64) string {
	var digits [20]byte
	for i := len(digits) - 1; i >= 0; i-- {
		digits[i] = byte('0' + offset%10)
		offset /= 10
	}
	return string(digits[:])
}

func segmentFile(dir string, base int64, suffix string) string {
	return dir + vfs.Separator(dir) + offsetName(base) + suffix
}

// parseFileName splits a file name into its offset and its suffix. The names
// of KRaft snapshots (offset-epoch.checkpoint) are not of this form.
func parseFileName(name string) (offset int64, suffix string, ok bool) {
	i := strings.IndexByte(name, '.')
	if i != 20 {
		return 0, "", false
	}
	n, err := strconv.ParseUint(name[:i], 10, 63) // a sign is refused: the file would be opened under another name
	return int64(n), name[i:], err == nil
}

// removeFiles removes files in order, up to the first error. A missing file is no error.
func removeFiles(fs vfs.FS, paths ...string) error {
	for _, path := range paths {
		if err := fs.Remove(path); err != nil && !errors.Is(err, vfs.ErrNotExist) {
			return err
		}
	}
	return nil
}
