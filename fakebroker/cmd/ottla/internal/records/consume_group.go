package records

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// readAsMember joins the group of -g. -o applies only to partitions without a committed offset.
func (c *ConsumeCmd) readAsMember(ctx context.Context, std cli.Streams, s *cli.Session, cfg consumer.Config,
	where positions, show *printer) error {
	start, ok := where.place()
	switch {
	case len(c.Partition) > 0:
		return cli.Usagef("consume: use either -p or -g: the group assigns the partitions")
	case !ok:
		return cli.Usagef("consume: with -g, -o can only be start, end or @TIME: "+
			"to move committed offsets, use 'ottla groups reset-offsets %s'", c.Group)
	}
	cfg.Group.ID = c.Group
	cfg.Topics = c.Topics
	cfg.From = start
	if err := c.beforeJoining(ctx, std, s, c.Group); err != nil {
		return err
	}
	return c.readWith(ctx, std, s, cfg, nil, show)
}

// beforeJoining checks the topics, and warns if the group has members.
func (c *ConsumeCmd) beforeJoining(ctx context.Context, std cli.Streams, s *cli.Session, group string) error {
	if _, err := s.Topics(ctx, c.Topics...); err != nil {
		return err
	}
	rows, _ := s.Admin.DescribeGroups(ctx, group) // joining reports a real problem
	if members := len(rows[0].Members); members > 0 {
		std.Notef("warning: group %s has %s: they never get the records that this command prints. "+
			"To only look, leave out the group", cli.CellText(group), cli.Count(members, "member"))
	}
	return nil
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
	if closed := r.Leave(ctx); err == nil { // also with a group.instance.id in the properties
		err = closed
	}
	return err
}

// leaveTimeout limits the time for the last commit and for leaving the group.
const leaveTimeout = 10 * time.Second
