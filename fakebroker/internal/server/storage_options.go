package server

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire"
)

func (b *Broker) storageOptions() storage.ManagerOptions {
	c := b.opts.Config
	return storage.ManagerOptions{
		FS:                     b.opts.FS,
		Dirs:                   b.opts.Dirs,
		ClusterID:              b.opts.ClusterID,
		NodeID:                 b.opts.NodeID,
		NewUUID:                b.opts.NewUUID,
		Jitter:                 b.opts.Random,
		Logger:                 loggers.Named(b.log, loggers.Logs),
		TimeOfDay:              b.timeOfDay,
		AmongOthers:            b.opts.Brokers != nil,
		Copied:                 b.opts.Copied,
		ProducerIDExpirationMs: c.Int("producer.id.expiration.ms"),
		RetentionCheckMs:       c.Int("log.retention.check.interval.ms"),
		RecoveryCheckpointMs:   c.Int("log.flush.offset.checkpoint.interval.ms"),
		StartCheckpointMs:      c.Int("log.flush.start.offset.checkpoint.interval.ms"),
		HighWatermarkCheckMs:   c.Int("replica.high.watermark.checkpoint.interval.ms"),
		ProducerCheckMs:        c.Int("producer.id.expiration.check.interval.ms"),
		FlushCheckMs:           min(c.Int("log.flush.scheduler.interval.ms"), 1000), // without it Apache Kafka never looks at flush.ms
		Cleaner:                func() storage.CleanerConfig { return makeCleanerConfig(b.Config()) },
		TopicID: func(p storage.TopicPartition) (wire.UUID, bool) { // asked when the metadata has been loaded
			t := b.driver.Image().Topic(p.Topic)
			if t == nil || t.Partition(p.Partition) == nil {
				return wire.UUID{}, false
			}
			return t.ID, true
		},
		DirsInUse:    b.dirsInUse,
		AssignedDir:  b.assignedDir,
		OnMove:       b.replicaMoved,
		MoveRate:     b.moveRate,
		Cordoned:     b.cordoned,
		OnDirFailure: b.logDirFailed,
		OnClosing:    b.opts.Closing,
	}
}
