package records

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// subscribe configures the consumer to join the group of -g. -o applies only to partitions without a committed offset.
func (c *ConsumeCmd) subscribe(ctx context.Context, s *cli.Session, cfg *consumer.Config, where startPositions) error {
	cfg.Group.ID, cfg.Topics = c.Group, c.Topics
	switch {
	case len(c.Partition) > 0:
		return cli.Usagef("consume: use either -p or -g: the group assigns the partitions")
	case where.single != nil || where.kind == atOffset || where.kind == atLast:
		return cli.Usagef("consume: with -g, -o can only be start, end or @TIME: to move committed offsets, use 'ottla groups reset-offsets %s'", c.Group)
	case where.kind == atStart:
		cfg.From = consumer.Earliest
	case where.kind == atTime:
		cfg.From = consumer.At(where.at)
	default:
		cfg.From = consumer.Latest
	}
	_, err := s.Topics(ctx, c.Topics...)
	return err
}

// leave commits the printed records and closes the consumer. It does not commit after an error, or with
// enable.auto.commit=false.
func (c *ConsumeCmd) leave(ctx context.Context, r *consumer.Consumer, failed error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	var err error
	orderly := failed == nil || errors.Is(failed, context.Canceled)
	if c.Group != "" && r.Config().Group.AutoCommit && orderly {
		err = r.Commit(ctx)
	}
	if closed := r.Shutdown(ctx); err == nil {
		err = closed
	}
	return err
}

// leaveTimeout limits the time for the last commit and for leaving the group.
const leaveTimeout = 10 * time.Second
