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

// StoredOffset makes each partition start at an offset that you store in your own database, instead of at the group's
// committed offset. The consumer calls f whenever it is assigned a partition, for up to eight partitions at the same
// time. If f returns the zero [Stored], the partition starts at [From]. If f returns an error, the partition waits
// while the consumer retries f, and both the log and [client.Client.Ready] report the error. The consumer still commits
// offsets to the group, but only so that tools can show the lag.
//
// The handler must store the partition's offset in the same transaction as its rows, and must skip the records before
// the stored offset. StoredOffset implies [PerPartition]. The consumer also calls f before each batch, and once a
// minute for an idle partition. If the stored offset has moved back, for example after a database failover, the
// consumer reads the partition again from that offset.
//
// The consumer stops reading a partition with one of these errors:
//
//   - [ErrTruncated], if Kafka has lost records below the stored offset.
//   - [ErrOutOfRange], if the stored offset is beyond the end of the partition.
//   - [ErrTopicReplaced], if the topic's id differs from the stored id.
//
// StoredOffset needs [Group] and [Consumer.RunBatches]. The other ways to read return an error. From must not be
// [Latest] or [ByDuration], because those start positions would move at each restart.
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
