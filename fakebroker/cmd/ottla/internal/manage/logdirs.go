package manage

import (
	"context"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// LogDirsCmd groups the commands of 'ottla log-dirs'.
type LogDirsCmd struct {
	Describe logDirsDescribeCmd `cmd:"" help:"Show the log dirs of the brokers, their free space, and the size of each replica."`
	Move     logDirsMoveCmd     `cmd:"" help:"Move replicas to another log dir of the same broker."`
}

// logDirsDescribeCmd prints a row for each replica in a log dir, and one for a log dir without any.
type logDirsDescribeCmd struct {
	cli.TableCmd
	Topics []string `arg:"" optional:"" name:"topic" placeholder:"NAME" help:"Show only these topics."`
	Broker *int32   `name:"broker-id" placeholder:"ID" help:"Show only this broker."`
}

// RunConnected prints log dirs by broker and path.
func (c *logDirsDescribeCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	if c.Broker != nil {
		if err := s.BrokerError(ctx, *c.Broker); err != nil {
			return err
		}
	}
	rows, err := s.Admin.DescribeLogDirs(ctx)
	t := cli.NewTable("broker", "log_dir", "usable_bytes", "total_bytes", "topic", "partition", "bytes", "moving", "offset_lag")
	for _, d := range rows {
		if c.Broker != nil && *c.Broker != d.Broker {
			continue
		}
		c.add(t, d)
	}
	return s.Show(t, err)
}

func (c *logDirsDescribeCmd) add(t *cli.Table, d admin.LogDir) {
	usable, total := cli.NilIfNegative(d.UsableBytes), cli.NilIfNegative(d.TotalBytes)
	if len(d.Replicas) == 0 && len(c.Topics) == 0 {
		t.Add(d.Broker, d.Path, usable, total, nil, nil, nil, nil, nil)
	}
	for _, r := range d.Replicas {
		if len(c.Topics) == 0 || slices.Contains(c.Topics, r.Topic) {
			t.Add(d.Broker, d.Path, usable, total, r.Topic, r.Partition, r.Bytes, r.Future, r.OffsetLag)
		}
	}
}

// logDirsMoveCmd moves replicas between the log dirs of one broker.
type logDirsMoveCmd struct {
	cli.TableCmd
	Partitions []string `arg:"" name:"partition" placeholder:"NAME:P[,P...]" help:"Partitions, such as orders:0,3."`
	To         string   `required:"" placeholder:"PATH" help:"The log dir to move them to, as 'ottla log-dirs describe' names it."`
	Broker     int32    `name:"broker-id" required:"" placeholder:"ID" help:"The broker."`
	Execute    bool     `short:"y" aliases:"yes" help:"Make the change. Without this flag, the command only shows it."`
}

// Run begins the moves and does not wait for them.
func (c *logDirsMoveCmd) Run(ctx context.Context, io cli.Streams) error {
	var named []admin.TopicPartition
	paths := map[admin.TopicPartition]string{}
	for _, arg := range c.Partitions {
		some, whole, err := cli.ParseTopicPartitions(arg)
		if err == nil && whole != "" {
			err = fmt.Errorf("expected NAME:P,P..., such as %s:0", whole)
		}
		if err != nil {
			return cli.Usagef("log-dirs move: %s: %w", arg, err)
		}
		named = append(named, some...)
		for _, p := range some {
			paths[p] = c.To
		}
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		t := cli.NewTable("topic", "partition", "log_dir")
		if !c.Execute {
			for _, p := range named {
				t.Add(p.Topic, p.Partition, c.To)
			}
			io.Notef("nothing was moved: add --execute to move these partitions")
			return io.PrintTable(t)
		}

		rows, err := s.Admin.AlterReplicaLogDirs(ctx, c.Broker, paths)
		for _, r := range rows {
			if r.Err == nil {
				t.Add(r.Topic, r.Partition, r.Path)
			}
		}
		return io.Show(t, err)
	})
}
