package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
)

// logDirsCmd are the commands about the disks of brokers.
type logDirsCmd struct {
	Describe logDirsDescribeCmd `cmd:"" help:"Show the disks of the brokers and the size of each partition."`
	Move     logDirsMoveCmd     `cmd:"" help:"Move partitions of a broker to another of its disks."`
}

// logDirsDescribeCmd prints a row for each replica in a log dir, and one for a log dir without any.
type logDirsDescribeCmd struct {
	connection
	output
	Topics []string `arg:"" optional:"" name:"topic" placeholder:"NAME" help:"Show only these topics."`
	Broker *int32   `name:"broker-id" placeholder:"ID" help:"Show only this broker."`
}

// Run prints log dirs by broker and path.
func (c *logDirsDescribeCmd) Run(ctx context.Context, io streams) error {
	return c.on(ctx, io, func(s *session) error {
		if c.Broker != nil {
			if err := s.brokerError(ctx, *c.Broker); err != nil {
				return err
			}
		}
		rows, err := s.adm.DescribeLogDirs(ctx)
		t := newTable("broker", "log_dir", "usable_bytes", "total_bytes", "topic", "partition", "bytes", "moving", "offset_lag")
		for _, d := range rows {
			if c.Broker != nil && *c.Broker != d.Broker {
				continue
			}
			c.add(t, d)
		}
		return printed(t.print(io.out, c.Output), err)
	})
}

func (c *logDirsDescribeCmd) add(t *table, d admin.LogDir) {
	usable, total := known(d.UsableBytes), known(d.TotalBytes)
	if len(d.Replicas) == 0 && len(c.Topics) == 0 {
		t.add(d.Broker, d.Path, usable, total, nil, nil, nil, nil, nil)
	}
	for _, r := range d.Replicas {
		if len(c.Topics) == 0 || slices.Contains(c.Topics, r.Topic) {
			t.add(d.Broker, d.Path, usable, total, r.Topic, r.Partition, r.Bytes, r.Future, r.OffsetLag)
		}
	}
}

// logDirsMoveCmd moves replicas between the log dirs of one broker.
type logDirsMoveCmd struct {
	connection
	output
	Partitions []string `arg:"" name:"partition" placeholder:"NAME:P[,P...]" help:"Partitions, such as orders:0,3."`
	To         string   `required:"" placeholder:"PATH" help:"The log dir to move them to, as 'ottla log-dirs describe' names it."`
	Broker     int32    `name:"broker-id" required:"" placeholder:"ID" help:"The broker."`
	Execute    bool     `help:"Do it. Without it, the command only shows what it would do."`
}

// Run begins the moves and does not wait for them.
func (c *logDirsMoveCmd) Run(ctx context.Context, io streams) error {
	paths := map[admin.TopicPartition]string{}
	for _, arg := range c.Partitions {
		some, whole, err := topicOrPartitions(arg)
		if err == nil && whole != "" {
			err = fmt.Errorf("expected NAME:P,P..., such as %s:0", whole)
		}
		if err != nil {
			return usageError(fmt.Errorf("log-dirs move: %s: %w", arg, err))
		}
		for _, p := range some {
			paths[p] = c.To
		}
	}
	return c.on(ctx, io, func(s *session) error {
		if !c.Execute {
			return c.preview(io.out, io.err, paths)
		}
		rows, err := s.adm.AlterReplicaLogDirs(ctx, c.Broker, paths)
		t := newTable("topic", "partition", "log_dir")
		for _, r := range rows {
			if r.Err == nil {
				t.add(r.Topic, r.Partition, r.Path)
			}
		}
		return printed(t.print(io.out, c.Output), err)
	})
}

func (c *logDirsMoveCmd) preview(out, errs io.Writer, paths map[admin.TopicPartition]string) error {
	t := newTable("topic", "partition", "log_dir")
	for _, arg := range c.Partitions {
		some, _, _ := topicOrPartitions(arg)
		for _, p := range some {
			t.add(p.Topic, p.Partition, paths[p])
		}
	}
	fmt.Fprintln(errs, "ottla: nothing was moved: add --execute to move these partitions")
	return t.print(out, c.Output)
}
