package storage

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Logs in memory share a limit (vfs.Quota). It acts like a full disk, but keeps a reserve for the writes that free
// space:
//
//	producers                 rejected at the limit
//	followers, coordinators   rejected at 125 %: accepted records are still replicated, and groups commit offsets
//	the metadata log          never rejected: topics can be deleted
//
// Memory is also freed sooner than disk space. Segments are small, file.delete.delay.ms does not apply, and
// Manager.Reclaim removes dead records as soon as memory gets scarce.

// Size limits of a segment in memory. They are small because Tick cannot free the active segment.
const (
	leastMemorySegment = 64 << 10
	mostMemorySegment  = 16 << 20
)

// quotaOf returns the limit of a log; nil if it has none.
func quotaOf(opts *LogOptions) *vfs.Quota {
	if opts.Partition.Topic == MetadataTopic {
		return nil
	}
	return vfs.QuotaOf(opts.FS)
}

// inMemory adapts the configs of a topic to a log in memory.
func (c LogConfig) inMemory() LogConfig {
	c.FileDeleteDelayMs, c.memorySegmentBytes = 0, mostMemorySegment
	if c.CleanupDelete && c.RetentionBytes >= 0 {
		c.memorySegmentBytes = min(max(c.RetentionBytes/4, leastMemorySegment), mostMemorySegment)
	}
	return c
}

// segmentLimit is the size that a segment of several batches stays within.
func (c *LogConfig) segmentLimit() int64 {
	if c.memorySegmentBytes > 0 {
		return min(int64(c.SegmentBytes), c.memorySegmentBytes)
	}
	return int64(c.SegmentBytes)
}

// admit returns an error if the memory limit does not allow an append of this size.
func (l *Log) admit(bytes int, origin Origin) error {
	if l.quota == nil {
		return nil
	}
	if err := l.quota.Admit(bytes, origin != FromClient); err != nil {
		return l.failAppend("append", bytes, err)
	}
	return nil
}

// provesFreeSpace reports whether a successful append shows that space is available again. An append that may have used
// the reserve does not.
func (l *Log) provesFreeSpace(origin Origin) bool { return l.quota == nil || origin == FromClient }

// RecheckMemory makes the brokers of the cluster call Reclaim if memory is scarce. It does not block.
func (m *Manager) RecheckMemory() {
	if m.quota != nil {
		m.quota.Recheck()
	}
}

// dropStray removes a stray log in memory, because no operator could remove it later. Any other stays, with a warning.
func (m *Manager) dropStray(p TopicPartition, path, warning string) {
	if m.quota == nil || m.opts.FS.RemoveAll(path) != nil {
		m.opts.Logger.Warn(warning, "partition", p.String(), "dir", path)
		return
	}
	m.opts.Logger.Info("a replica in memory was moved or deleted while this broker was away, and is removed", "partition", p.String())
}
