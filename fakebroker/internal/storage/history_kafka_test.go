package storage

import (
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// asKafka reads the directory as Apache Kafka would at its next startup. It checks that Apache Kafka would find the
// leader epoch of each batch, and only correct producer snapshots.
//
// Apache Kafka reads leader epochs from leader-epoch-checkpoint. It finds further ones in batches, but scans only some
// segments, and not in order:
//
//	first    the segments that have no .index
//	then     after an unclean stop, those from the recovery point on
//
// A batch counts only if its epoch is newer than all known ones. So an epoch that is first found in a late segment
// seems to begin there.
func (h *history) asKafka(disk *vfs.MemFS, end string) {
	infos, err := disk.List(historyDir)
	if err != nil {
		return // the directory is gone
	}
	indexed := make(map[int64]bool)
	var bases []int64
	for _, info := range infos {
		switch base, suffix, _ := parseFileName(info.Name); {
		case strings.HasSuffix(info.Name, swapSuffix):
			return // half a compaction: Apache Kafka finishes it first
		case suffix == logSuffix:
			bases = append(bases, base)
		case suffix == indexSuffix:
			indexed[base] = true
		}
	}
	recovery := h.checkpointed(disk, checkpoint.RecoveryPointFile)
	if start := h.checkpointed(disk, checkpoint.LogStartFile); start > max(h.start, h.restartAt) {
		h.wrongf("%s: Apache Kafka takes %d for the log start offset", end, start)
	}
	epochs := h.filedEpochs(disk, end)
	var all []record.BatchHeader
	for _, base := range bases {
		batches := headers(disk, base)
		if all = append(all, batches...); !indexed[base] {
			found(&epochs, batches)
		}
	}
	if end != cleanStop {
		first := max(0, segmentOf(bases, recovery))
		found(&epochs, slices.DeleteFunc(slices.Clone(all), func(b record.BatchHeader) bool { return b.BaseOffset < bases[first] }))
	}
	for _, b := range all {
		got := epochs.At(max(b.BaseOffset, h.start))
		if got != b.PartitionLeaderEpoch && b.LastOffset() >= h.start && !(got == checkpoint.NoEpoch && h.epochless) {
			h.wrongf("%s: Apache Kafka takes offset %d for one of leader epoch %d instead of %d: it knows %v", end, b.BaseOffset, got, b.PartitionLeaderEpoch, epochs.Entries)
		}
	}
	if n := len(all); n > 0 && !h.cfg.CleanupCompact {
		h.checkSnapshots(disk, min(recovery, all[n-1].NextOffset()))
	}
}

// checkpointed returns the log's offset in a checkpoint file.
func (h *history) checkpointed(disk *vfs.MemFS, name string) int64 {
	b, err := vfs.ReadFile(disk, "data/"+name)
	if err != nil {
		return 0
	}
	offsets, err := checkpoint.ParseOffsets[TopicPartition](b)
	if err != nil {
		h.wrongf("Apache Kafka cannot read %s: %v", name, err)
	}
	return offsets[orders]
}

func (h *history) filedEpochs(disk *vfs.MemFS, end string) (c checkpoint.EpochCache) {
	b, err := vfs.ReadFile(disk, historyDir+"/"+checkpoint.LeaderEpochFile)
	if err != nil {
		return c
	}
	if c.Entries, err = checkpoint.ParseEpochs(b); err != nil {
		h.wrongf("%s: Apache Kafka cannot read the leader epochs: %v", end, err)
	}
	return c
}

// found takes the epochs of batches that Apache Kafka recovers.
func found(c *checkpoint.EpochCache, batches []record.BatchHeader) {
	for _, b := range batches {
		if b.PartitionLeaderEpoch > c.Latest() {
			c.Assign(b.PartitionLeaderEpoch, b.BaseOffset)
		}
	}
}

// headers returns those of all sound batches at the beginning of a segment.
func headers(disk *vfs.MemFS, base int64) (all []record.BatchHeader) {
	b, _ := vfs.ReadFile(disk, segmentFile(historyDir, base, logSuffix))
	for {
		batch, rest, err := record.Next(b)
		if err != nil || record.Validate(batch) != nil {
			return all
		}
		h, err := record.ParseHeader(batch)
		if err != nil {
			return all
		}
		all, b = append(all, h), rest
	}
}
