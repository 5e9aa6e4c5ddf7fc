package topics

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// deleteRecordsCmd moves the log start offset of partitions forward.
type deleteRecordsCmd struct {
	cli.TableCmd
	Partitions   []string `arg:"" name:"partition" placeholder:"NAME[:P,P...]" help:"Topics or partitions, such as orders or orders:0,3."`
	BeforeOffset *int64   `xor:"before" aliases:"offset" placeholder:"OFFSET" help:"Delete the records before this offset. The record at OFFSET stays."`
	Before       string   `xor:"before" placeholder:"TIME" help:"Delete the records before the first one at TIME or later, such as 2026-01-31T09:00Z, or -7d for a week ago."`
	All          bool     `xor:"before" help:"Delete all records. The topic and its configs stay, and offsets go on from where they were."`
	Yes          bool     `short:"y" aliases:"execute" help:"Delete them. Without this flag, the command only shows them."`
}

// deletion is the plan for one partition: the offsets from start up to newStart go.
type deletion struct {
	admin.TopicPartition
	start, newStart, end int64
}

// Run prints the plan, and executes it with --yes. Records that arrive after the plan is made are not deleted.
func (c *deleteRecordsCmd) Run(ctx context.Context, io cli.Streams) error {
	before, err := c.where(time.Now())
	if err != nil {
		return cli.Usagef("topics delete-records: %w", err)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		plan, err := c.plan(ctx, s, before)
		if err != nil {
			return err
		}
		offsets := map[admin.TopicPartition]int64{}
		var change loss.Change
		for _, d := range plan {
			if d.newStart > d.start {
				offsets[d.TopicPartition] = d.newStart
				change.Deletes = append(change.Deletes, d.Topic)
			}
		}
		s.WarnOf(ctx, change)
		deleted := map[admin.TopicPartition]bool{}
		if c.Yes && len(offsets) > 0 {
			var rows []admin.DeletedRecords
			rows, err = s.Admin.DeleteRecords(ctx, offsets)
			for _, r := range rows {
				deleted[r.TopicPartition] = r.Err == nil
			}
		}
		if errors.Is(err, errcode.PolicyViolation) {
			err = fmt.Errorf("%w\nottla: records can be deleted only from topics "+
				"with cleanup.policy=delete or compact,delete", err)
		}
		t := cli.NewTable("topic", "partition", "start", "new_start", "end", "offsets", "deleted")
		for _, d := range plan {
			t.Add(d.Topic, d.Partition, d.start, d.newStart, d.end, d.newStart-d.start, deleted[d.TopicPartition])
		}
		err = io.Show(t, err)
		if len(offsets) == 0 {
			io.Notef("there are no such records to delete")
		} else if !c.Yes {
			io.Notef("nothing was deleted: add --yes to delete these records")
		}
		return err
	})
}

// where checks the flags, and returns the time of --before.
func (c *deleteRecordsCmd) where(now time.Time) (time.Time, error) {
	switch {
	case c.Before != "":
		at, err := when.Time(c.Before, now)
		if err != nil {
			return now, fmt.Errorf("--before: %w (for an offset, use --before-offset)", err)
		}
		return at, nil
	case c.BeforeOffset != nil && *c.BeforeOffset < 0:
		return now, fmt.Errorf("--before-offset %d: expected an offset from 0 on; --all deletes all",
			*c.BeforeOffset)
	case c.BeforeOffset == nil && !c.All:
		return now, errors.New("say which records: --before-offset OFFSET, --before TIME or --all")
	}
	return now, nil
}

func (c *deleteRecordsCmd) plan(ctx context.Context, s *cli.Session, before time.Time) (plan []deletion, err error) {
	chosen, _, err := choosePartitions(ctx, s, c.Partitions)
	if err != nil {
		return nil, err
	}
	all, err := facts.Ranges(ctx, s.Admin, admin.Latest, chosen)
	old := all
	if err == nil && c.Before != "" {
		old, err = facts.Before(ctx, s.Admin, before, all)
	}
	if err != nil {
		return nil, err
	}
	for i, r := range all {
		d := deletion{r.TopicPartition, r.Start, old[i].End, r.End}
		switch {
		case c.BeforeOffset != nil && *c.BeforeOffset > d.end:
			return nil, fmt.Errorf("%v ends at offset %d, before %d: name partitions as %s:P, or use --all. "+
				"Nothing was deleted",
				d.TopicPartition, d.end, *c.BeforeOffset, d.Topic)
		case c.BeforeOffset != nil:
			d.newStart = max(*c.BeforeOffset, d.start)
		}
		plan = append(plan, d)
	}
	return plan, nil
}
