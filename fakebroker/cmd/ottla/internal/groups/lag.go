package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
)

// lagCmd prints a row for each partition of a group's topics that has a commit, a member or records.
type lagCmd struct {
	cli.TableCmd
	groupNames
	Topic    []string      `short:"t" placeholder:"NAME" help:"Show only these topics."`
	Time     bool          `help:"Also show the lag in seconds: the age of the oldest record that waits. It reads that record."`
	Watch    bool          `short:"w" help:"Print the lag again and again, with the time and the change since the last one. Ctrl-C stops it."`
	Interval time.Duration `default:"2s" help:"Time between the updates of --watch."`
}

// minInterval keeps --watch from flooding the brokers.
const minInterval = 10 * time.Millisecond

// Run prints the columns of kafka-consumer-groups under shorter names.
func (c *lagCmd) Run(ctx context.Context, io cli.Streams) error {
	if c.Interval < minInterval {
		return cli.Usagef("groups lag: --interval %v: expected at least %v", c.Interval, minInterval)
	}
	if c.Watch {
		c.Logger = cli.WarningLogger(io.Err) // says why the updates pause
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		if c.Watch {
			return c.watch(ctx, s)
		}
		groups, err := c.describe(ctx, s)
		addCauses(ctx, &c.Connection, s, new(facts.CauseFinder), groups)
		t, _, noTimes := c.table(ctx, s, groups, nil)
		t.Drop("time", "change")
		defer noteCauses(&c.Connection, s, groups)
		defer warnOfCommits(io, groups)
		return io.Show(t, cmp.Or(err, noTimes))
	})
}

// describe also fails for a topic of -t that does not exist.
func (c *lagCmd) describe(ctx context.Context, s *cli.Session) ([]groupLag, error) {
	groups, err := describeLag(ctx, s, c.Groups, c.Topic)
	_, missing := s.Topics(ctx, c.Topic...)
	return groups, cmp.Or(err, missing)
}

// lags has the known lags of an update.
type lags map[lagKey]int64

type lagKey struct {
	group string
	admin.TopicPartition
}

// table returns the rows with the columns of --watch.
func (c *lagCmd) table(ctx context.Context, s *cli.Session, groups []groupLag, previous lags) (*cli.Table, lags, error) {
	var all []partitionLag
	for _, g := range groups {
		all = append(all, g.partitions...)
	}
	ages, err := c.ages(ctx, s, all)

	t := cli.NewTable("time", "group", "topic", "partition", "committed", "end", "lag", "change",
		"client_id", "host", "member_id", "lost", "lag_seconds")
	now, current := time.Now().UTC().Format(time.RFC3339), lags{}
	for i, p := range all {
		key := lagKey{p.group, p.TopicPartition}
		var change, lost any
		if p.Lag >= 0 {
			current[key] = p.Lag
			lost = p.lost
			if before, ok := previous[key]; ok {
				change = p.Lag - before
			}
		}
		m := cmp.Or(p.Member, &admin.GroupMember{})
		t.Add(now, p.group, p.Topic, p.Partition, cli.NilIfNegative(p.Committed), cli.NilIfNegative(p.End),
			cli.NilIfNegative(p.Lag), change, cli.NilIfEmpty(m.ClientID), cli.NilIfEmpty(m.Host), cli.NilIfEmpty(m.ID),
			lost, ages[i])
	}
	if !c.Time {
		t.Drop("lag_seconds")
	}
	return t, current, err
}

// ages returns the cells with the lag in seconds. It joins no group.
func (c *lagCmd) ages(ctx context.Context, s *cli.Session, all []partitionLag) ([]any, error) {
	var ranges []facts.Range
	for _, p := range all {
		if c.Time && p.Lag > 0 {
			ranges = append(ranges, p.waiting())
		}
	}
	found, err := facts.OldestRecords(ctx, s.Client, ranges)

	cells := make([]any, len(all))
	for i, p := range all {
		oldest := found[p.waiting()]
		err = cmp.Or(err, oldest.Err)
		switch {
		case p.Lag <= 0:
			cells[i] = cli.NilIfNegative(p.Lag)
		case oldest.Empty || p.nothingWaits:
			cells[i] = 0
		case !oldest.Time.IsZero():
			cells[i] = max(0, time.Since(oldest.Time).Milliseconds()/1000)
		}
	}
	return cells, err
}

// clearScreen moves the cursor to the top and erases the screen.
const clearScreen = "\x1b[H\x1b[2J"

// printHeading begins a screen with the time and the totals. It drops what would not fit into 80 columns.
func printHeading(io cli.Streams, t *cli.Table, groups []groupLag) {
	fmt.Fprint(cli.Unescaped(io.Out), clearScreen)
	io.Println(time.Now().UTC().Format(time.RFC3339))
	for _, g := range groups {
		io.Printf("group %s: lag %s\n", cli.CellText(g.ID), cli.CellText(cli.CountCell(g.total)))
	}
	t.Drop("time", "host", "member_id")
	if len(groups) == 1 {
		t.Drop("group")
	}
}

// watch prints updates until ctx ends. After the first update it reports errors and goes on, because people watch lag
// while brokers restart.
func (c *lagCmd) watch(ctx context.Context, s *cli.Session) error {
	var previous lags
	var finder facts.CauseFinder
	var kinds causeKinds
	for {
		groups, failed := c.describe(ctx, s)
		addCauses(ctx, &c.Connection, s, &finder, groups)
		t, current, noTimes := c.table(ctx, s, groups, previous)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		nothingToShow := failed != nil && previous == nil && len(groups) == 0
		if nothingToShow || errors.Is(failed, client.ErrAuth) {
			return failed
		}
		var toExplain []groupLag
		toExplain, kinds = kinds.changed(groups)
		if c.Output == "table" && cli.IsTerminal(s.Out) {
			toExplain = groups // the screen is cleared
			printHeading(s.Streams, t, groups)
		} else if c.Output == "table" && previous != nil {
			s.Println()
		}
		if err := s.PrintTable(t); err != nil {
			return err
		}
		previous = current
		noteCauses(&c.Connection, s, toExplain)
		if err := cmp.Or(failed, noTimes); err != nil {
			s.Notef("%v", err)
		}
		if err := wait.Sleep(ctx, c.Interval); err != nil {
			return err
		}
	}
}
