package coordinators

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/record"
)

// coordinatorLog is the coordinator.Writer over the partitions of an internal topic.
type coordinatorLog struct {
	opts       *Options
	topic      string
	bufferSize string // name of the config that sets the read size for loading
}

// Append implements coordinator.Writer.
func (l *coordinatorLog) Append(index, epoch int32, batch []byte, guard uint64, now time.Time) (next,
	highWatermark int64, err error) {
	return l.opts.Replicas.AppendInEpoch(l.topic, index, epoch, now, func(log *storage.Log) (storage.AppendInfo, error) {
		if !replicas.IsTransactional(batch) {
			return log.AppendAsLeader(batch, epoch, storage.FromCoordinator, now)
		}
		return log.AppendTransactional(batch, epoch, storage.FromCoordinator,
			storage.Verification{Required: l.opts.Metadata.VerifiesTransactions(), Guard: guard}, now)
	})
}

// AppendMarker implements coordinator.Writer.
func (l *coordinatorLog) AppendMarker(index, epoch int32, m coordinator.Marker, now time.Time) (next,
	highWatermark int64, err error) {
	return l.opts.Replicas.AppendInEpoch(l.topic, index, epoch, now, func(log *storage.Log) (storage.AppendInfo, error) {
		return log.AppendEndTxnMarker(storage.EndTxnMarker(m), epoch, now)
	})
}

// Size implements coordinator.Writer.
func (l *coordinatorLog) Size(index int32) int64 {
	if log, ok := l.opts.Replicas.Log(l.topic, index); ok {
		return log.Size()
	}
	return 0
}

// Load implements coordinator.Writer.
func (l *coordinatorLog) Load(index, epoch int32, f func(batch []byte) error) (end, highWatermark int64, err error) {
	p, err := l.opts.Replicas.LeaderInEpoch(l.topic, index, epoch)
	if err != nil {
		return 0, 0, err
	}
	size := int(l.opts.Metadata.Config().Int(l.bufferSize))
	var buf []byte
	for next := p.Log.LogStartOffset(); ; {
		data, err := p.Log.Read(next, size, storage.BoundLogEnd, true)
		if err != nil {
			return 0, 0, fmt.Errorf("load %s-%d at %d: %w", l.topic, index, next, err)
		}
		if data.Records.Len == 0 {
			return p.Log.LogEndOffset(), p.Log.HighWatermark(), nil
		}
		buf, err = data.AppendBatches(buf[:0])
		for rest := buf; err == nil && len(rest) > 0; {
			var batch []byte
			batch, rest, err = record.Next(rest)
			if err == nil {
				err = f(batch)
			}
		}
		if err != nil {
			return 0, 0, fmt.Errorf("load %s-%d at %d: %w", l.topic, index, next, err)
		}
		next = data.NextOffset
	}
}
