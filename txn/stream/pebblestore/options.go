package pebblestore

import (
	"log/slog"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Option changes a Store. A later option wins over an earlier one.
type Option func(*config)

type config struct {
	memory int64
	log    *slog.Logger
	fs     vfs.FS
}

const defaultMemory, minMemory = 128 << 20, 4 << 20

// Memory sets the bytes for the cache and the write buffers (memtables) together. The default is 128 MiB, and the least
// is 4 MiB.
//
// In a build without cgo they are on Go's heap, and GOMEMLIMIT includes them. With cgo they are in addition to it.
func Memory(bytes int64) Option { return func(c *config) { c.memory = bytes } }

// Logger sets where the Store and Pebble log (slog.Default). Pebble's routine messages have the level Debug.
func Logger(l *slog.Logger) Option { return func(c *config) { c.log = l } }

func (c *config) pebble(h *health) *pebble.Options {
	o := &pebble.Options{
		// Pebble takes the memtables out of the cache's size. There are up to three: one in use, one being flushed, one
		// spare.
		CacheSize:    c.memory,
		MemTableSize: uint64(min(c.memory/6, 64<<20)),
		// Later formats note in the log how far it is synced, which would be untrue here: see logFile.
		FormatMajorVersion: pebble.FormatColumnarBlocks,
		// Each compaction of level 0 rewrites the whole next level. So let six layers of files gather, not two.
		L0CompactionThreshold: 12,
		// Nothing could end Pebble's own wait after a failure, so Store.awaitCompaction does that job.
		L0StopWritesThreshold: 1 << 30,
		FS:                    disk{c.fs, h},
		Logger:                h,
		EventListener: &pebble.EventListener{
			BackgroundError: h.fail,
			DataCorruption:  func(info pebble.DataCorruptionInfo) { h.fail(damaged(info.Details)) },
		},
	}
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		// A file's filter is read in one piece, so it must suit a small cache.
		o.TargetFileSizes[i] = min(int64(4<<20)<<i, 16<<20)
	}
	o.Levels[len(o.Levels)-1].FilterPolicy = pebble.NoFilterPolicy // Get never reads those of the last level
	return o
}
