package replicas

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/purgatory"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// AppendInEpoch calls write if this broker leads the partition in the given leader epoch and has enough in-sync
// replicas. It returns the offset after the batch, and the high watermark.
func (m *Manager) AppendInEpoch(topic string, index, epoch int32, now time.Time,
	write func(*storage.Log) (storage.AppendInfo, error)) (next, highWatermark int64, err error) {
	p, code := m.Hosted(m.Topic(topic), index)
	if code != errcode.None {
		return 0, 0, fmt.Errorf("coordinator of %s-%d: %w", topic, index, code)
	}
	a, err := p.Replica.Append(now, true, func(current int32) (storage.AppendInfo, error) {
		if current != epoch {
			return storage.AppendInfo{}, fencedError(topic, index, epoch, current)
		}
		return write(p.Log)
	})
	if err != nil {
		return 0, 0, fmt.Errorf("append to %s-%d: %w: %w", topic, index, storage.CodeOf(err), err)
	}
	return a.LastOffset + 1, p.Log.HighWatermark(), nil
}

func fencedError(topic string, index, epoch, current int32) error {
	return fmt.Errorf("coordinator of %s-%d has epoch %d, the leader %d: %w", topic, index, epoch, current,
		errcode.NotLeaderOrFollower)
}

// LeaderInEpoch returns a partition if this broker leads it in exactly this leader epoch.
func (m *Manager) LeaderInEpoch(topic string, index, epoch int32) (*Partition, error) {
	p, code := m.Leader(m.Topic(topic), index, -1)
	if code != errcode.None {
		return nil, fmt.Errorf("coordinator of %s-%d: %w", topic, index, code)
	}
	if current := p.Replica.Registration().LeaderEpoch; current != epoch {
		return nil, fencedError(topic, index, epoch, current)
	}
	return p, nil
}

// IsTransactional reports whether a batch has the transactional attribute. The batch may be corrupt.
func IsTransactional(batch []byte) bool {
	const (
		magicAt       = 16
		attributesAt  = 22
		transactional = 1 << 4
	)
	return len(batch) > attributesAt && batch[magicAt] == 2 && batch[attributesAt]&transactional != 0
}

// A Wait is an appended batch or marker that must be replicated before it is acknowledged.
type Wait struct {
	Partition *Partition
	Offset    int64  // the high watermark to wait for
	Epoch     int32  // leader epoch of the append
	Code      *int16 // receives the error code if the wait fails
}

// reached reports whether the wait is over, and with which error code.
func (w *Wait) reached() (bool, errcode.Code) {
	switch {
	case w.Partition.gone.Load():
		return true, errcode.UnknownTopicOrPartition
	case w.Partition.offline.Load():
		return true, errcode.KafkaStorageError
	}
	return w.Partition.Replica.Acknowledged(w.Epoch, w.Offset)
}

// skipReached drops the finished waits from the front of the list.
func skipReached(waits []Wait) []Wait {
	for i := range waits {
		if over, _ := waits[i].reached(); !over {
			return waits[i:]
		}
	}
	return nil
}

// AwaitReplicated calls then once, when all waits are over or the timeout has passed. It sets the Code of each wait
// that failed.
func (m *Manager) AwaitReplicated(waits []Wait, timeout time.Duration, then func()) {
	if len(waits) == 0 {
		then()
		return
	}
	keys := make([]*replica.Partition, len(waits))
	for i := range waits {
		keys[i] = waits[i].Partition.Replica
	}
	open := waits // a finished wait stays finished, so it is not checked again
	over := func() bool { open = skipReached(open); return len(open) == 0 }
	m.waiting.Watch(&purgatory.Operation{Try: over, Done: func(purgatory.Outcome) {
		setCodes(waits)
		then()
	}}, timeout, keys...)
}

func setCodes(waits []Wait) {
	for i := range waits {
		over, code := waits[i].reached()
		if !over {
			code = errcode.RequestTimedOut
		}
		if code != errcode.None {
			*waits[i].Code = int16(code)
		}
	}
}
