package groups

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// lagCmd prints a row for each partition that a group has committed or is assigned.
type lagCmd struct {
	cli.Connection
	cli.OutputFlag
	groupNames
	Topic    []string      `short:"t" placeholder:"NAME" help:"Show only these topics."`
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
			return c.watch(ctx, io, s)
		}
		groups, err := describeLag(ctx, s, c.Groups)
		t := cli.NewTable(lagColumns...)
		for group, p := range c.partitions(groups) {
			t.Add(lagCells(group, p)...)
		}
		return c.Show(io, t, err)
	})
}

// partitions yields the partitions that --topic selects, each with the name of its group.
func (c *lagCmd) partitions(groups []admin.GroupLag) iter.Seq2[string, admin.PartitionLag] {
	return func(yield func(string, admin.PartitionLag) bool) {
		for _, g := range groups {
			for _, p := range g.Partitions {
				if (len(c.Topic) == 0 || slices.Contains(c.Topic, p.Topic)) && !yield(g.Group.ID, p) {
					return
				}
			}
		}
	}
}

var lagColumns = []string{"group", "topic", "partition", "committed", "end", "lag", "client_id", "host", "member_id"}

func lagCells(group string, p admin.PartitionLag) []any {
	cells := []any{group, p.Topic, p.Partition,
		cli.NilIfNegative(p.Committed), cli.NilIfNegative(p.End), cli.NilIfNegative(p.Lag)}
	if m := p.Member; m != nil {
		return append(cells, m.ClientID, m.Host, m.ID)
	}
	return append(cells, nil, nil, nil)
}

// clearScreen moves the cursor to the top and erases the screen.
const clearScreen = "\x1b[H\x1b[2J"

// watch prints updates until ctx ends. After the first update it reports errors and goes on, because people watch lag
// while brokers restart.
func (c *lagCmd) watch(ctx context.Context, io cli.Streams, s *cli.Session) error {
	type key struct {
		group string
		admin.TopicPartition
	}
	var previous map[key]int64
	for {
		groups, failed := describeLag(ctx, s, c.Groups)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		nothingToShow := failed != nil && previous == nil && len(groups) == 0
		if nothingToShow || errors.Is(failed, client.ErrAuth) {
			return failed
		}
		const afterLag = 6
		columns := slices.Concat([]string{"time"}, lagColumns[:afterLag], []string{"change"}, lagColumns[afterLag:])
		t := cli.NewTable(columns...)
		now, current := time.Now().UTC().Format(time.RFC3339), map[key]int64{}
		for group, p := range c.partitions(groups) {
			k := key{group, p.TopicPartition}
			cells := lagCells(group, p)
			change := any(nil)
			if p.Lag >= 0 {
				current[k] = p.Lag
				if before, ok := previous[k]; ok {
					change = p.Lag - before
				}
			}
			t.Add(slices.Concat([]any{now}, cells[:afterLag], []any{change}, cells[afterLag:])...)
		}
		if c.Output == "table" && cli.IsTerminal(io.Out) {
			fmt.Fprint(cli.Unescaped(io.Out), clearScreen)
		} else if c.Output == "table" && previous != nil {
			fmt.Fprintln(io.Out)
		}
		if err := t.Print(io.Out, c.Output); err != nil {
			return err
		}
		previous = current
		if failed != nil {
			io.Notef("%v", failed)
		}
		if err := wait.Sleep(ctx, c.Interval); err != nil {
			return err
		}
	}
}
