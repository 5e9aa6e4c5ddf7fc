package topics

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// reassignCmd moves partitions between brokers.
type reassignCmd struct {
	cli.Connection
	cli.OutputFlag
	Partitions []string `arg:"" optional:"" name:"partition" placeholder:"NAME[:P,P...]" help:"Topics or partitions, such as orders:0,3."`
	To         []int32  `placeholder:"ID" xor:"to" help:"The brokers that get the replicas. The first one is the preferred leader."`
	Cancel     bool     `xor:"to,wait" help:"Stop moving, and go back to the old replicas."`
	Wait       bool     `xor:"wait" help:"Wait until the partitions have arrived."`
	Execute    bool     `help:"Do it. Without it, the command only shows what it would do."`
}

// Run begins or cancels moves, or lists them.
func (c *reassignCmd) Run(ctx context.Context, io cli.Streams) error {
	if (len(c.Partitions) > 0) != (len(c.To) > 0 || c.Cancel) {
		return cli.UsageError(errors.New("topics reassign: name partitions together with --to or --cancel, such as orders:0 --to 2,3"))
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		if len(c.Partitions) == 0 {
			return c.list(ctx, io, s)
		}
		chosen, now, err := choosePartitions(ctx, s, c.Partitions)
		if err != nil {
			return err
		}
		if c.Execute {
			chosen, err = c.change(ctx, s, chosen)
		} else {
			fmt.Fprintln(io.Err, "ottla: nothing was changed: add --execute to change these partitions")
		}
		t := cli.NewTable("topic", "partition", "from", "to")
		for _, tp := range chosen {
			t.Add(tp.Topic, tp.Partition, now[tp].Replicas, c.To)
		}
		if err := cli.WorkOrPrintError(t.Print(io.Out, c.Output), err); err != nil || !c.Execute {
			return err
		}
		return c.await(ctx, s, func(r admin.Reassignment) bool { return slices.Contains(chosen, r.TopicPartition) })
	})
}

func (c *reassignCmd) change(ctx context.Context, s *cli.Session, chosen []admin.TopicPartition) ([]admin.TopicPartition, error) {
	if c.Cancel {
		rows, err := s.Admin.CancelReassignments(ctx, chosen...)
		return changed(rows), err
	}
	replicas := map[admin.TopicPartition][]int32{}
	for _, tp := range chosen {
		replicas[tp] = c.To
	}
	rows, err := s.Admin.Reassign(ctx, replicas)
	return changed(rows), err
}

func (c *reassignCmd) list(ctx context.Context, io cli.Streams, s *cli.Session) error {
	rows, err := s.Admin.ListReassignments(ctx)
	t := cli.NewTable("topic", "partition", "replicas", "adding", "removing")
	for _, r := range rows {
		t.Add(r.Topic, r.Partition, r.Replicas, r.Adding, r.Removing)
	}
	if err := cli.WorkOrPrintError(t.Print(io.Out, c.Output), err); err != nil {
		return err
	}
	return c.await(ctx, s, func(admin.Reassignment) bool { return true })
}

// await returns, with --wait, when none of these moves runs any more.
func (c *reassignCmd) await(ctx context.Context, s *cli.Session, these func(admin.Reassignment) bool) error {
	for c.Wait {
		rows, err := s.Admin.ListReassignments(ctx)
		if err != nil || !slices.ContainsFunc(rows, these) {
			return err
		}
		select {
		case <-time.After(250 * time.Millisecond):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
