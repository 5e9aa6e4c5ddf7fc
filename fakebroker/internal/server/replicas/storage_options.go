package replicas

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire"
)

func (m *Manager) storageOptions() storage.ManagerOptions {
	c := m.meta.Config()
	return storage.ManagerOptions{
		FS:                     m.opts.FS,
		Dirs:                   m.opts.Dirs,
		ClusterID:              m.opts.ClusterID,
		NodeID:                 m.meta.NodeID,
		NewUUID:                m.opts.NewUUID,
		Jitter:                 m.opts.Random,
		Logger:                 loggers.Named(m.log, loggers.Logs),
		TimeOfDay:              m.TimeOfDay,
		MultiBroker:            m.opts.Leaders != nil,
		Copied:                 m.opts.Copied,
		BeforeReset:            m.opts.BeforeReset,
		ProducerIDExpirationMs: c.Int("producer.id.expiration.ms"),
		RetentionCheckMs:       c.Int("log.retention.check.interval.ms"),
		RecoveryCheckpointMs:   c.Int("log.flush.offset.checkpoint.interval.ms"),
		StartCheckpointMs:      c.Int("log.flush.start.offset.checkpoint.interval.ms"),
		HighWatermarkCheckMs:   c.Int("replica.high.watermark.checkpoint.interval.ms"),
		ProducerCheckMs:        c.Int("producer.id.expiration.check.interval.ms"),
		// Without this interval, Kafka never checks flush.ms.
		FlushCheckMs: min(c.Int("log.flush.scheduler.interval.ms"), 1000),
		Cleaner:      func() storage.CleanerConfig { return makeCleanerConfig(m.meta.Config()) },
		TopicID: func(p storage.TopicPartition) (wire.UUID, bool) { // called only after the metadata is loaded
			t := m.member.Metadata.Image().Topic(p.Topic)
			if t.Partition(p.Partition) == nil {
				return wire.UUID{}, false
			}
			return t.ID, true
		},
		DirsInUse:    m.dirsInUse,
		AssignedDir:  m.assignedDir,
		OnMove:       m.replicaMoved,
		MoveRate:     m.moveRate,
		Cordoned:     m.cordoned,
		OnDirFailure: m.logDirFailed,
		OnClosing:    m.opts.Closing,
	}
}
