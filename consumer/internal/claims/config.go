package claims

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
)

// Config is what the group needs of its consumer.
type Config struct {
	ID string
	// Member has the settings of the member. It is nil if the partitions are assigned manually.
	Member *groupmember.Config
	// Serves is set in the group of the retry topics: the group of the application's consumer.
	Serves *Group

	Client     *client.Client
	Driver     *fetch.Driver
	Reader     *fetch.Reader
	Closing    *atomic.Bool                         // Close was called
	Subscribed *atomic.Pointer[topics.Subscription] // nil if the partitions are assigned manually

	// From is the consumer's setting, and Start the same as a start position; it is unset if only a reset can apply it.
	From, Start where
	// FromIsDefault means that the program has not chosen to read old records, so those are worth a warning.
	FromIsDefault bool
	// AutoCommitIsChosen means that the program has set AutoCommit itself, so a loop's Commit leaves it on.
	AutoCommitIsChosen bool
	// KeepOffsets is the retention of the offsets after the consumer has given their partitions up, or zero.
	KeepOffsets time.Duration

	ReadCommitted                                                 bool
	ReadOnly                                                      bool // offsets are not repeated
	AutoCommit                                                    bool
	AutoCommitInterval, MaxPollInterval, DrainTimeout, APITimeout time.Duration

	// These are the application's, and may be nil.
	OnAssigned, OnRevoked func(ctx context.Context, parts []TopicPartition)
	OnLost                func(ctx context.Context, parts []TopicPartition, cause error)
	StoredOffset          func(ctx context.Context, tp TopicPartition) (Stored, error)

	// OnCommit gets the outcome of each commit of new offsets.
	OnCommit func(offsets map[TopicPartition]Offset, began time.Time, err error)
	// OnStall reports a stall. If it returns an error, the member leaves the group, and the reader gets that error.
	OnStall func(Stall) error
}

func (c *Config) commitSettings() commits.Settings {
	_, moves := c.From.Moves(time.Now())
	return commits.Settings{Member: c.Member != nil, AutoCommit: c.AutoCommit, ReadOnly: c.ReadOnly, StartMoves: moves}
}
