package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/producer"
)

// CopyCmd copies the committed records of a topic to another one, in the same cluster or in another.
type CopyCmd struct {
	cli.Connection
	Topic  string   `arg:"" help:"Topic to read."`
	To     string   `arg:"" name:"target" help:"Topic to write to. It must exist."`
	Offset []string `short:"o" sep:"none" placeholder:"WHERE" help:"Where to start: start (the default), an offset, -N (the last N records of each partition), @TIME, or P:N (only partition P, at offset N; may be repeated)."`
	selection
	Repartition bool   `help:"Let the keys choose the partitions."`
	Compression string `short:"z" placeholder:"CODEC" help:"Compress with gzip, snappy, lz4 or zstd."`

	cli.Destination `group:"Another cluster"`

	registryFlag `group:"Schema registry"`
	Register     bool       `group:"Schema registry" help:"Register the schemas that the target's registry lacks, with their earlier versions."`
	Raw          decodeFlag `group:"Schema registry" help:"Copy the bytes as they are, also if they seem to begin with a schema id. --raw=key or --raw=value does so for one side."`
}

// Help is the long text of --help.
func (*CopyCmd) Help() string {
	return `It copies committed records with their keys, headers, times and partitions, and joins no group.
For another cluster, each schema id is replaced by the id of the same schema there.

    ottla copy orders orders-copy -o @-1h --filter 'total > 100'
    ottla copy orders orders --profile prod --to-profile test --register`
}

// Run prints a row for each partition that got records. After a failure or Ctrl-C it says where to go on.
func (c *CopyCmd) Run(ctx context.Context, io cli.Streams) error {
	where, err := c.parse(c.Offset, atStart)
	if err != nil {
		return cli.Usagef("copy: %w", err)
	}
	other, err := c.Target()
	if err != nil {
		return err
	}
	return c.WithSession(ctx, io, func(from *cli.Session) error {
		run := func(to *cli.Session) error {
			job := copyJob{CopyCmd: c, source: source{from: from, where: where}, to: to, other: other}
			return job.run(ctx)
		}
		if other == nil {
			return run(from)
		}
		return other.WithSession(ctx, io, run)
	})
}

// copyJob is a copy with its connections.
type copyJob struct {
	*CopyCmd
	source
	to      *cli.Session
	other   *cli.Connection       // nil within one cluster
	schemas schemajson.Translator // its clients are nil until a record needs them
}

func (j *copyJob) run(ctx context.Context) error {
	j.to.Producer.Compression = cmp.Or(producer.Codec(strings.ToLower(j.Compression)), j.to.Producer.Compression)
	list, topic, err := j.check(ctx)
	if err != nil {
		return err
	}

	cfg := j.from.Consumer
	cfg.Group = consumer.DefaultConfig().Group // not group.id of the properties
	cfg.Isolation = consumer.ReadCommitted
	cfg.From = consumer.Fail // if retention overtakes the copy, it must not skip records
	cfg.MaxBytes = min(cfg.MaxBytes, 8<<20)
	j.cfg = cfg
	return j.write(ctx, list, topic)
}

// check returns the partitions to read, and the topic to write to. It warns of what the copy will lack.
func (j *copyJob) check(ctx context.Context) ([]admin.TopicPartition, *target, error) {
	list, err := j.chosen(ctx, j.Topic)
	topics, missing := j.to.Topics(ctx, j.To)
	if err := cmp.Or(err, missing); err != nil {
		return nil, nil, err
	}
	topic := newTarget(ctx, j.to, topics[0], true)
	if j.other != nil {
		topic.flag = "--to-property"
	}
	last := slices.MaxFunc(list, admin.TopicPartition.Compare).Partition
	switch {
	case j.Topic == j.To && slices.Equal(j.from.Client.Topology().Nodes(), j.to.Client.Topology().Nodes()):
		return nil, nil, cli.Usagef("copy: the source and the target are the same topic")
	case last >= topic.topic.Partitions && !j.Repartition:
		return nil, nil, fmt.Errorf("topic %s has no partition %d: add partitions, or --repartition", j.To, last)
	case topic.configs["message.timestamp.type"] == "LogAppendTime":
		j.from.Notef("warning: topic %s has message.timestamp.type=LogAppendTime, so the records get new times", j.To)
	}
	return list, topic, nil
}

func (j *copyJob) warnOfOpenTransactions(ctx context.Context, ranges []facts.Range) {
	var list []admin.TopicPartition
	for _, r := range ranges {
		list = append(list, r.TopicPartition)
	}
	// The stable end comes second, so that only a transaction that is open keeps it below the other.
	ends, _ := j.from.Admin.ListOffsets(ctx, admin.Latest, list...) // the copy reports errors
	stable, _ := j.from.Admin.ListOffsets(ctx, admin.LastStable, list...)
	for i, o := range stable {
		if o.Err == nil && o.Offset < ends[i].Offset {
			j.from.Notef("warning: %v has an open transaction at offset %d, so its copy ends there at the latest",
				o.TopicPartition, o.Offset)
		}
	}
}

func (j *copyJob) write(ctx context.Context, list []admin.TopicPartition, topic *target) error {
	p, err := producer.New(j.to.Client, func(c *producer.Config) { *c = j.to.Producer })
	if err != nil {
		return cli.UsageError(err)
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	t := &tally{topic: j.To, show: 1}
	at := &copyProgress{next: map[int32]int64{}, failed: map[int32]int64{}}

	submit := func(r *consumer.Record) error {
		place := position{r.TopicPartition().String(), int(r.Offset)}
		out, wanted, err := j.convert(reading, r)
		if wanted && err == nil {
			err = topic.check(out, place)
		}
		if wanted && err == nil {
			partition, offset := r.Partition, r.Offset
			err = p.Submit(reading, out, func(ack producer.Ack, err error) {
				t.addResult(ack, err, place)
				if err != nil {
					at.fail(partition, offset)
					stop()
				}
			})
		}
		if err != nil {
			return fmt.Errorf("%v: %w", place, err)
		}
		at.pass(r)
		return nil
	}
	failed := j.inRounds(reading, list, func(ranges []facts.Range) error {
		j.warnOfOpenTransactions(reading, ranges)
		at.begin(j.from.Streams, ranges)
		defer at.bar.Done()
		return j.readRanges(reading, ranges, submit)
	})
	ending, release := withGracePeriod(ctx, j.from)
	closed := p.Shutdown(ending)
	release()

	if at.bar == nil { // it has not begun
		return failed
	}
	if ctx.Err() == nil {
		failed = cmp.Or(t.err(), failed, closed) // a record that fails has also stopped the reading
	}
	if failed != nil || t.failed > 0 {
		at.explain(j.from.Streams, t, j.where.flagsFor(j.late))
	}
	return j.from.Show(t.table(), cmp.Or(failed, t.err()))
}
