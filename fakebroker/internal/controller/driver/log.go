package driver

import (
	"log/slog"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
)

// metadataLog is a storage.Log as raft.Log.
type metadataLog struct {
	log    *storage.Log
	memory *vfs.Quota // nil on a disk
}

// OpenLog opens the metadata log in its directory, for a raft.Node. It always recovers the short part after the last
// snapshot, where a crash may have left a partial batch. Everything before that was committed, and so is durable.
func OpenLog(fsys vfs.FS, dir string, properties *config.Layers, logger *slog.Logger, now time.Time) (raft.Log, error) {
	checkpoints, err := raft.ListCheckpoints(fsys, dir)
	if err != nil {
		return nil, err
	}
	committed := int64(0)
	if n := len(checkpoints); n > 0 {
		committed = checkpoints[n-1].ID.Offset
	}
	cfg := storage.DefaultLogConfig()
	cfg.SegmentBytes = int32(properties.Int("metadata.log.segment.bytes"))
	if v := properties.Value("internal.metadata.log.segment.bytes"); !v.Null {
		cfg.SegmentBytes = int32(v.Int)
	}
	cfg.SegmentMs = properties.Int("metadata.log.segment.ms")
	cfg.MaxMessageBytes = maxBatch
	cfg.RetentionMs, cfg.RetentionBytes = -1, -1 // snapshots decide what is deleted
	cfg.FileDeleteDelayMs = 0                    // no Tick would remove the files later
	log, err := storage.OpenLog(storage.LogOptions{
		FS: fsys, Dir: dir, Partition: storage.TopicPartition{Topic: storage.MetadataTopic}, TopicID: wire.MetadataTopicID,
		Config: cfg, Logger: logger, RecoveryPoint: committed,
	}, now)
	if err != nil {
		return nil, err
	}
	return metadataLog{log, vfs.QuotaOf(fsys)}, nil
}

// maxBatch bounds one batch of the metadata log. Apache Kafka's limit is 8 MiB (internal.metadata.max.batch.size.in.bytes),
// which 10,000 partitions per request stay below; the log itself takes more.
const maxBatch = 64 << 20

func (l metadataLog) Append(batches []byte, now time.Time) error {
	_, err := l.log.AppendAsFollower(batches, now) // leaders, too: offsets and epochs are in them
	if l.memory != nil {
		l.memory.Recheck() // the limit counts this log, but never refuses it
	}
	return err
}

func (l metadataLog) Flush(now time.Time) error { return l.log.Flush(now) }

func (l metadataLog) Read(dst []byte, from int64, maxBytes int) ([]byte, error) {
	data, err := l.log.Read(from, maxBytes, storage.BoundLogEnd, true)
	if err != nil {
		return dst, err
	}
	return data.AppendBatches(dst)
}

func (l metadataLog) StartOffset() int64            { return l.log.LogStartOffset() }
func (l metadataLog) Size() int64                   { return l.log.Size() }
func (l metadataLog) EndOffset() int64              { return l.log.LogEndOffset() }
func (l metadataLog) SetHighWatermark(offset int64) { l.log.SetHighWatermark(offset) }
func (l metadataLog) Close(now time.Time) error     { return l.log.Close(now) }

func (l metadataLog) Truncate(offset int64, now time.Time) error {
	return l.log.TruncateTo(offset, now)
}
func (l metadataLog) RestartAt(offset int64, now time.Time) error {
	return l.log.TruncateFullyAndStartAt(offset, now)
}

func (l metadataLog) Epochs() (list []machine.EpochStart) {
	for _, e := range l.log.Epochs() {
		list = append(list, machine.EpochStart{Epoch: e.Epoch, Offset: e.StartOffset})
	}
	return list
}

func (l metadataLog) DeleteBefore(offset int64) error {
	if _, err := l.log.DeleteRecordsTo(offset); err != nil {
		return err
	}
	_, err := l.log.DeleteOldSegments(time.Now())
	return err
}
