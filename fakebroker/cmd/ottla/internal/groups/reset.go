package groups

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// resetCmd moves the committed offsets of a group.
type resetCmd struct {
	cli.TableCmd
	Group string   `arg:"" help:"Group name. If the group does not exist, it is created."`
	Topic []string `placeholder:"NAME[:P,P...]" sep:"none" help:"Move only these topics or partitions, such as orders or orders:0,3 (may be repeated). Default: all with a committed offset."`
	ResetTarget
	FromFile  string `xor:"to" placeholder:"FILE" help:"Move to the offsets that 'ottla groups offsets' has saved. - is stdin."`
	AllowLoss bool   `help:"With --from-file: move to the end of a partition if the file's offset is after it."`
	Execute   bool   `short:"y" aliases:"yes" help:"Make the change. Without this flag, the command only shows it."`
}

// ResetTarget holds the flags that say where offsets move to.
type ResetTarget struct {
	ToEarliest bool   `xor:"to" help:"Move to the first record."`
	ToLatest   bool   `xor:"to" help:"Move to the end."`
	ToCurrent  bool   `xor:"to" help:"Stay at the committed offset. Partitions without one move to the end."`
	ToDatetime string `xor:"to" placeholder:"TIME" help:"Move to the first record at TIME or later, such as 2026-01-31T09:00 (UTC, unless you add a zone), or seconds since 1970."`
	ByDuration string `xor:"to" placeholder:"DURATION" help:"Move to the time DURATION ago, such as 90m, 7d or P1DT2H."`
	ShiftBy    *int64 `xor:"to" placeholder:"N" help:"Move N records forward, or back if N is negative."`
	ToOffset   *int64 `xor:"to" placeholder:"OFFSET" help:"Move to OFFSET. If it does not exist, move to the nearest one."`
}

// Run prints the plan, and commits it with --execute. It fails if the plan cannot be executed, even without --execute.
func (c *resetCmd) Run(ctx context.Context, io cli.Streams) error {
	to, err := c.Where(time.Now())
	switch {
	case c.FromFile != "" && len(c.Topic) > 0:
		return cli.Usagef("groups reset-offsets: --from-file names the partitions: leave out --topic")
	case c.FromFile == "" && err != nil:
		return cli.Usagef("groups reset-offsets: %w", err)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		awaitLag := measureBeforeReset(ctx, s, c.Group)
		streamNotes := loss.OfStreamReset(ctx, s.Admin, c.Group)
		plan, saved, planErr := c.plan(ctx, s, to)
		if len(plan.Rows) > 0 {
			notes := streamNotes(&plan, slices.Collect(maps.Keys(saved))...) // first, because it may remove rows
			warnOfReset(ctx, s, plan)
			for _, note := range append(notes, saved.notes(plan)...) {
				s.Notef("%s", note)
			}
		}
		lag := awaitLag()
		executed := false
		if c.Execute && planErr == nil {
			planErr = saved.execute(ctx, s, plan)
			executed = planErr == nil
		}
		lag.explain(ctx, &c.Connection, s)
		t := cli.NewTable("group", "topic", "partition", "committed", "new_offset", "lag", "executed")
		for _, r := range plan.Rows {
			t.Add(plan.Group, r.Topic, r.Partition, cli.NilIfNegative(r.Committed), cli.NilIfNegative(r.Offset), cli.NilIfNegative(r.Lag()), executed)
			if r.Clamped {
				io.Notef("%v has offsets %d to %d: it moves to %d", r.TopicPartition, r.Start, r.End, r.Offset)
			}
		}
		var err error
		if len(plan.Rows) > 0 {
			err = io.PrintTable(t)
		}
		if !c.Execute && planErr == nil {
			io.Notef("nothing was changed: add --execute to commit these offsets")
		}
		return cmp.Or(planErr, err)
	})
}

// warnOfReset says what the group would read again and skip, or that it does not exist.
func warnOfReset(ctx context.Context, s *cli.Session, plan admin.ResetPlan) {
	if slices.ContainsFunc(plan.Rows, func(r admin.ResetRow) bool { return r.Committed >= 0 }) {
		s.Notef("the group %s", loss.OfReset(plan).Text())
		return
	}
	if _, err := describeGroups(ctx, s, []string{plan.Group}); errors.Is(err, errcode.GroupIdNotFound) {
		missing, _, _ := strings.Cut(err.Error(), "\n") // without the advice
		s.Notef("warning: the reset creates the group: %s", missing)
	}
}

func (c *resetCmd) plan(ctx context.Context, s *cli.Session, to admin.Where) (plan admin.ResetPlan, _ restored, err error) {
	if c.FromFile != "" {
		return c.planRestore(ctx, s)
	}
	partitions, err := s.ResolvePartitions(ctx, c.Topic)
	if err == nil {
		plan, err = s.Admin.PlanReset(ctx, c.Group, to, partitions...)
	}
	return plan, nil, err
}

// Where returns the position that the flags name.
func (c *ResetTarget) Where(now time.Time) (admin.Where, error) {
	switch {
	case c.ToEarliest:
		return admin.Earliest, nil
	case c.ToLatest:
		return admin.Latest, nil
	case c.ToCurrent:
		return admin.Committed, nil
	case c.ToDatetime != "":
		at, err := when.Time(c.ToDatetime, now)
		return admin.At(at), err
	case c.ByDuration != "":
		d, err := when.Duration(c.ByDuration)
		return admin.ByDuration(d), err
	case c.ShiftBy != nil:
		return admin.ShiftBy(*c.ShiftBy), nil
	case c.ToOffset != nil:
		return admin.AtOffset(*c.ToOffset), nil
	}
	return admin.Where{}, errors.New("a place is missing: " +
		"use --to-earliest, --to-latest, --to-current, --to-datetime, --by-duration, --shift-by or --to-offset")
}
