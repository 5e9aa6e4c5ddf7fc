package consumer

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
)

// Stored is how far a sink has written a partition. The zero value means that it has written nothing.
type Stored struct {
	// Next is the offset of the last record that it has written, plus one.
	Next int64
	// TopicID is [Record.TopicID] of that record.
	TopicID string
	// LeaderEpoch is [Record.LeaderEpoch] of that record, or nil if it is not known. With it, the consumer notices if Kafka
	// has truncated the partition, and has other records at the stored offsets. Return nil if anything has changed Next
	// without the epoch, such as a former release of your program. An epoch that is too old looks like a truncation.
	LeaderEpoch *int32
}

// StoredOffset makes a partition start where your own database says, instead of at the group's offset. The consumer
// calls f each time that it gets a partition, for up to eight partitions at the same time. If f returns the zero
// [Stored], the partition starts at [From]. While f returns an error, the partition waits, f is called again, and the log
// and [client.Client.Ready] say why. The group still gets commits, so that tools show the lag.
//
// The handler must store the partition's position in one transaction with its rows, and skip the records before the
// stored position. StoredOffset implies [PerPartition], and f is also called before each batch, and once a minute without
// one. If the position has moved back, as after a failover, the partition continues there.
//
// The partition halts with [ErrTruncated] if Kafka has lost records below the stored offset, with [ErrOutOfRange] if that
// offset is beyond its end, and with [ErrTopicReplaced] if the topic has another id.
//
// StoredOffset needs [Group] and [Consumer.RunBatches]. The other ways to read return an error. From must not be [Latest]
// or [ByDuration], which would move at each restart.
func StoredOffset(f func(ctx context.Context, tp TopicPartition) (Stored, error)) Option {
	return func(c *Config) { c.Group.StoredOffset = f }
}

// storedOffset returns claims.Config.StoredOffset.
func (g *GroupConfig) storedOffset() func(context.Context, TopicPartition) (claims.Stored, error) {
	if g.StoredOffset == nil {
		return nil
	}
	return func(ctx context.Context, tp TopicPartition) (claims.Stored, error) {
		s, err := g.StoredOffset(ctx, tp)
		stored := claims.Stored{Next: s.Next, TopicID: s.TopicID, Epoch: -1}
		if s.LeaderEpoch != nil {
			stored.Epoch = *s.LeaderEpoch
		}
		return stored, err
	}
}

func (c *Config) validateStoredOffset(v *validator) {
	if c.Group.StoredOffset == nil {
		return
	}
	v.check(c.Group.ID != "", "StoredOffset", "", "needs Group")
	v.check(!c.From.Relative(), "StoredOffset", "", "cannot be combined with From("+c.From.String()+"), because a partition "+
		"without a stored offset would skip records at each restart: to leave old records out, use From(At(t)) with a fixed time")
	v.check(c.OnTopicReplaced != ReplacedAdopt, "StoredOffset", "",
		"cannot be combined with ReplacedAdopt, because a recreated topic repeats its offsets: leave OnTopicReplaced out")
}

var errStoredNeedsBatches = errors.New("consumer: StoredOffset needs RunBatches, which keeps each partition in order, and " +
	"notices if the database loses rows; for one record at a time, pass BatchRecords(1)")

var errStoredInTransactions = errors.New("consumer: StoredOffset cannot be combined with transactions, which commit the " +
	"offsets: leave the option out")

// checkStoredOffset returns an error if the handler of a plan cannot store its offsets.
func checkStoredOffset(cfg *Config, p *plan) error {
	switch {
	case cfg.Group.StoredOffset == nil:
		return nil
	case p.transform != nil:
		return errStoredInTransactions
	case p.batch == nil:
		return errStoredNeedsBatches
	}
	return nil
}
