package replicas

import (
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
)

// pendingLogs are the partitions whose logs could not be created, for lack of disk space or file descriptors. They are
// offline, and runUpkeep retries them.
type pendingLogs struct {
	count atomic.Int64
	// Only the goroutine that applies images uses partitions.
	partitions []storage.TopicPartition
}

func (u *pendingLogs) add(p storage.TopicPartition) {
	u.partitions = append(u.partitions, p)
	u.count.Store(int64(len(u.partitions)))
}

// retryPendingLogs tries again to create the pending logs. It runs on the goroutine that applies images.
func (m *Manager) retryPendingLogs() {
	tried := m.pendingLogs.partitions
	m.pendingLogs.partitions = nil
	m.pendingLogs.count.Store(0)
	defer m.replication.follow(time.Now())
	for _, tp := range tried {
		t, want := m.Topic(tp.Topic), m.meta.Image().Topic(tp.Topic).Partition(tp.Partition)
		if old := t.Partition(tp.Partition); old == nil || old.Log != nil || want == nil {
			continue // the topic was deleted meanwhile
		}
		t = t.grown(len(t.partitions))
		t.partitions[tp.Partition] = nil
		m.applyPartition(t, tp.Partition, want, time.Now())
		m.putTopic(t)
		if t.partitions[tp.Partition].Log == nil || want.Leader != m.meta.NodeID {
			continue
		}
		m.log.Info("partition is online", "topic", tp.Topic, "partition", tp.Partition)
		m.opts.OnOnline(tp.Topic, tp.Partition, want.LeaderEpoch)
	}
}
