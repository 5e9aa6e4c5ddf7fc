package topics

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// reassignCmd moves partitions between brokers.
type reassignCmd struct {
	cli.Connection
	cli.OutputFlag
	Partitions []string `arg:"" optional:"" name:"partition" placeholder:"NAME[:P,P...]" help:"Topics or partitions, such as orders:0,3."`
	To         []int32  `placeholder:"ID" xor:"to" help:"The brokers that get the replicas. The first one is the preferred leader."`
	Cancel     bool     `xor:"to,wait" help:"Cancel the reassignments, and keep the old replicas."`
	Wait       bool     `xor:"wait" help:"Wait until the reassignments are complete, and show the progress."`
	Execute    bool     `short:"y" aliases:"yes" help:"Make the change. Without this flag, the command only shows it."`
}

// Run starts or cancels reassignments. Without partitions it lists the running ones.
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
		return c.await(ctx, io, s, func(r admin.Reassignment) bool { return slices.Contains(chosen, r.TopicPartition) })
	})
}

func (c *reassignCmd) change(ctx context.Context, s *cli.Session, chosen []admin.TopicPartition) ([]admin.TopicPartition, error) {
	if c.Cancel {
		rows, err := s.Admin.CancelReassignments(ctx, chosen...)
		return changedPartitions(rows), err
	}
	replicas := map[admin.TopicPartition][]int32{}
	for _, tp := range chosen {
		replicas[tp] = c.To
	}
	rows, err := s.Admin.Reassign(ctx, replicas)
	return changedPartitions(rows), err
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
	return c.await(ctx, io, s, func(admin.Reassignment) bool { return true })
}

// await waits, with --wait, until none of the chosen reassignments is running.
func (c *reassignCmd) await(ctx context.Context, io cli.Streams, s *cli.Session,
	chosen func(admin.Reassignment) bool) error {
	const steps = 10_000
	progress, total := cli.NewProgress(io.Err, steps), 0
	defer progress.Done()
	var copied map[admin.TopicPartition]float64
	for poll := 0; c.Wait; poll++ {
		moving, err := s.Admin.ListReassignments(ctx)
		moving = slices.DeleteFunc(moving, func(r admin.Reassignment) bool { return !chosen(r) })
		if err != nil || len(moving) == 0 {
			return err
		}
		if poll%8 == 0 && cli.IsTerminal(io.Err) { // the sizes of all replicas are costly in a large cluster
			copied = copiedShares(ctx, s, moving)
		}
		total = max(total, len(moving))
		done := float64(total - len(moving))
		for _, r := range moving {
			done += copied[r.TopicPartition]
		}
		progress.SetOrLog(int64(steps*done/float64(total)), cli.Count(len(moving), "partition")+" still moving")
		if err := wait.Sleep(ctx, 250*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// copiedShares returns the part of each partition that its new replicas have copied, from 0 to 1.
// It is 0 where the sizes are unknown, for example without the permission to describe log dirs.
func copiedShares(ctx context.Context, s *cli.Session, moving []admin.Reassignment) map[admin.TopicPartition]float64 {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // a broker that is down must not stop the bar
	defer cancel()
	dirs, _ := s.Admin.DescribeLogDirs(ctx) // the rows of the other brokers are enough
	sizes := map[admin.TopicPartition]map[int32]int64{}
	for _, r := range moving {
		sizes[r.TopicPartition] = map[int32]int64{}
	}
	for _, dir := range dirs {
		for _, r := range dir.Replicas {
			if byBroker := sizes[r.TopicPartition]; byBroker != nil && !r.Future {
				byBroker[dir.Broker] = r.Bytes
			}
		}
	}
	shares := map[admin.TopicPartition]float64{}
	for _, r := range moving {
		largest := int64(1)
		for _, size := range sizes[r.TopicPartition] {
			largest = max(largest, size)
		}
		for _, broker := range r.Adding {
			shares[r.TopicPartition] += float64(sizes[r.TopicPartition][broker]) / float64(largest) / float64(len(r.Adding))
		}
	}
	return shares
}
