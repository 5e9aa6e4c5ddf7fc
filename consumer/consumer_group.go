package consumer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
)

// groupOf makes the group of a consumer with a group.id.
func groupOf(c *Consumer) *claims.Group {
	of := &c.cfg.Group
	cfg := claims.Config{
		ID: of.ID, Client: c.cl, Driver: c.driver, Reader: c.reader, Closing: &c.closing, Subscribed: &c.subscribed,
		From: c.cfg.From.where, Start: c.cfg.start(), AutoCommit: of.AutoCommit, AutoCommitInterval: of.AutoCommitInterval,
		MaxPollInterval: of.MaxPollInterval, DrainTimeout: of.drain(), APITimeout: c.cfg.APITimeout,
		OnAssigned: of.OnAssigned, OnRevoked: of.OnRevoked, OnLost: of.OnLost,
		OnJoin:  func() { c.warnIfMissing(c.cfg.Topics) },
		OnStall: func(s claims.Stall) error { return reportStall(c, Stall(s)) },
		ListOffsets: func(ctx context.Context, at map[TopicPartition]int64) (map[TopicPartition]topics.Found, error) {
			return c.listOffsets(ctx, "finding where to start", c.cfg.Isolation, at)
		},
	}
	if c.cfg.joins() {
		cfg.Member = new(c.cfg.member())
	}
	if owner := c.cfg.retriesOf; owner != nil {
		cfg.Serves = owner.group
	}
	if len(c.cfg.OnCommit) > 0 {
		cfg.OnCommit = func(offsets map[TopicPartition]Offset, began time.Time, err error) {
			for _, f := range c.cfg.OnCommit {
				goroutine.Isolate(func() { f(CommitEvent{offsets, began, err}) })
			}
		}
	}
	return claims.New(cfg)
}

func groupOrError(c *Consumer) (*claims.Group, error) {
	switch {
	case c.share != nil:
		return nil, ErrSharing
	case c.group == nil:
		return nil, ErrNoGroup
	}
	return c.group, nil
}

// joined returns the group, and joins it first if necessary.
func (c *Consumer) joined() (*claims.Group, error) {
	g, err := groupOrError(c)
	if err != nil {
		return nil, err
	}
	return g, g.Joined()
}

// joinedFor is joined for an operation that must not begin once ctx has ended.
func (c *Consumer) joinedFor(ctx context.Context, op string) (*claims.Group, error) {
	if err := c.checkContext(ctx, op); err != nil {
		return nil, err
	}
	return c.joined()
}

// Generation identifies the membership in the group. Its ID is -1 while the consumer is not a member. If a partition is
// lost while you process its records, the ID is -1 until you request more. Then txn.Tx.SendOffsets rejects their
// offsets.
func (c *Consumer) Generation() groupmember.Generation {
	if c.group == nil {
		return groupmember.Generation{ID: -1}
	}
	return c.group.DeliveredIn()
}
