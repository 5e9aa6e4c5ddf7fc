package consumer

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
)

var errGroupAssigns = errors.New("consumer: the group assigns the partitions of this consumer: change its topics with Subscribe")

// Add starts reading more partitions. A partition starts at [Assignment.Start], if that is set. Otherwise it starts at
// the group's committed offset. If there is no committed offset either, [From] applies. A partition that is already
// being read is not changed. Add does not block.
func (c *Consumer) Add(list ...Assignment) error {
	err := mayAssign(c, list)
	if err == nil {
		c.source.add(list)
	}
	return err
}

// Remove stops reading the given partitions and forgets their positions. It does not block. With [Group], records in
// progress have up to [DrainTimeout] to finish, and are then committed. If a handler takes longer, its context is
// canceled with a cause that matches [ErrRevoked].
func (c *Consumer) Remove(list ...TopicPartition) error {
	err := mayAssign(c, nil)
	if err == nil {
		c.source.remove(list)
	}
	return err
}

// Assign replaces the set of partitions that the consumer reads. Partitions that stay in the set keep their positions.
func (c *Consumer) Assign(list ...Assignment) error {
	if err := mayAssign(c, list); err != nil {
		return err
	}
	stay := make(map[TopicPartition]bool, len(list))
	for _, a := range list {
		stay[a.TopicPartition] = true
	}
	gone := slices.DeleteFunc(c.orAllPartitions(nil), func(tp TopicPartition) bool { return stay[tp] })
	c.source.remove(gone)
	c.source.add(list)
	return nil
}

// mayAssign returns an error unless the application may change the partitions, and add those of the list.
func mayAssign(c *Consumer, list []Assignment) error {
	if err := c.source.manual(); err != nil {
		return err
	}
	for _, a := range list {
		if err := a.valid(); err != nil {
			return fmt.Errorf("consumer: %w", &client.FieldError{Key: "Assigned", Value: a.String(), Reason: err.Error()})
		}
	}
	if c.closing.Load() {
		return ErrClosed
	}
	return nil
}

// Unassign removes all partitions.
func (c *Consumer) Unassign() error { return c.Assign() }

// PartitionState is what the consumer knows about a partition that it reads.
type PartitionState struct {
	TopicPartition
	Position      int64 // offset of the next record to deliver; -1 if unknown
	LogStart      int64 // log start offset at the last fetch; -1 if unknown
	End           int64 // high watermark (read_committed: last stable offset); -1 if unknown
	Leader        int32 // id of the leader; -1 if unknown
	Paused        bool
	Halted        error // the error that has stopped the partition until the next Seek, or nil
	BufferedBytes int   // bytes that are fetched but not yet delivered to the application

	// HighWatermark is the offset after the last replicated record, or -1 if unknown. With ReadCommitted, an open
	// transaction keeps End below HighWatermark. Until that transaction ends, the consumer cannot read the records
	// between End and HighWatermark, even those that other producers have committed.
	HighWatermark int64
	// HighWatermarkAt is when HighWatermark was last requested from the leader. All records that were acknowledged with
	// acks=all before this time are below HighWatermark. The time does not advance while the partition is paused or is
	// being read from a follower.
	HighWatermarkAt time.Time

	ahead claims.Ahead
}

// String returns one line with the partition, its position and end, and whether it is paused or halted.
func (p PartitionState) String() string {
	s := fmt.Sprintf("%s position %d end %d", p.TopicPartition, p.Position, p.End)
	if p.Paused {
		s += " paused"
	}
	if p.Halted != nil {
		s += " halted: " + p.Halted.Error()
	}
	return s
}

// Lag returns End minus Position, or -1 if either is unknown. If [Consumer.Run] has left a record behind, the finished
// records after it are not counted; see [Buffer].
func (p PartitionState) Lag() int64 {
	if p.Position < 0 || p.End < 0 {
		return -1
	}
	return max(p.End-p.Position-p.ahead.Finished, 0)
}

// isBlocked reports whether the partition has been read up to an open transaction.
func (p PartitionState) isBlocked() bool {
	return p.Position >= 0 && p.Position == p.End && p.End < p.HighWatermark
}

// lag returns the lag of each partition, for the client's metrics.
func (c *Consumer) lag() (out []seam.Lag) {
	now := time.Now()
	for _, p := range c.Partitions() {
		l := seam.Lag{Topic: p.Topic, Partition: p.Partition, Lag: p.Lag(), Group: c.cfg.Group.ID,
			Age: c.monitor.progress.Age(p.TopicPartition, p.Position, now)}
		if p.ahead.KeysWait && p.ahead.SetAside > 0 {
			l.SetAside, l.SetAsideAge = p.ahead.SetAside, l.Age
			l.Age = c.monitor.progress.Age(p.TopicPartition, p.ahead.BufferStart, now)
		}
		if l.Lag >= 0 {
			out = append(out, l)
		}
	}
	return out
}

// Partitions returns the partitions that the consumer reads, sorted. It does not block.
func (c *Consumer) Partitions() []PartitionState {
	list := c.driver.Partitions()
	out := make([]PartitionState, len(list))
	for i, p := range list {
		out[i] = PartitionState{TopicPartition: p.TopicPartition, Position: p.Position.Offset, LogStart: p.Start, End: p.End,
			Leader: p.Leader, Paused: p.Paused || c.pausedAll.Load(), Halted: publicError(p.Halted), BufferedBytes: p.Buffered,
			HighWatermark: p.HighWatermark, HighWatermarkAt: p.HighWatermarkAt}
		if done, differs := c.done(p.TopicPartition); differs {
			out[i].Position = done.Offset
		}
		out[i].ahead = c.ahead(p.TopicPartition)
	}
	return out
}

func (c *Consumer) ahead(tp TopicPartition) claims.Ahead {
	if c.group == nil {
		return claims.Ahead{}
	}
	return c.group.Ahead(tp)
}

var errWholeTopics = errors.New("consumer: this consumer reads whole topics: change them with Subscribe, or use Assign in place of Topics to name partitions")
