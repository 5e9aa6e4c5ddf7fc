package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	browse "github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// CopyCmd copies the committed records of a topic to another one, in the same cluster or in another.
type CopyCmd struct {
	cli.Connection
	Topic  string   `arg:"" help:"Topic to read."`
	To     string   `arg:"" name:"target" help:"Topic to write to. It must exist, unless you add --create."`
	Offset []string `short:"o" sep:"none" placeholder:"WHERE" help:"Where to start: start (the default), an offset, -N (the last N records of each partition), @TIME, or P:N (only partition P, at offset N; may be repeated). -o json and -o jsonl set the output format."`
	selection
	After          string `placeholder:"MARK" help:"Continue the run that has printed this flag, with its -o flags."`
	Create         bool   `help:"Create the target like the source, if it does not exist."`
	DryRun         bool   `help:"Change nothing. Only show the plan."`
	Repartition    bool   `help:"Let the keys choose the partitions, as the target's keys have, or as Java's producer does."`
	Partitioner    string `placeholder:"NAME" help:"Like --repartition, with the default partitioner of java, librdkafka or sarama."`
	KeepPartitions bool   `help:"Keep each record's partition, even if writers of the target would send its key to another."`
	Append         bool   `help:"Copy even if the target already has records."`
	NoTombstones   bool   `help:"With --filter, write no tombstone for a key of a compacted topic whose later value does not match."`
	AllowLoss      bool   `help:"Copy even if the target would delete records that the source keeps, or a key may end with an old value."`
	Compression    string `short:"z" placeholder:"CODEC" help:"Compress with gzip, snappy, lz4, zstd or none. Default: as the source's records are."`
	Output         string `default:"table" enum:"table,json,jsonl" help:"Print a table, or JSON that also has the offsets to continue at."`

	cli.Destination `group:"Another cluster"`

	registryFlag `group:"Schema registry"`
	Register     bool       `group:"Schema registry" help:"Register the schemas that the target lacks. A new subject gets all versions of the source's, and its settings."`
	BadRecords   string     `group:"Schema registry" default:"stop" enum:"stop,copy,skip" help:"What to do with a record that does not fit the schema that it names, or its type for the filter: stop, copy or skip."`
	Raw          decodeFlag `group:"Schema registry" help:"Copy the bytes of all records as they are, for a topic without schemas. --raw=key or --raw=value does so for one side."`
	checkFlag

	cli.TypeFlags
}

// Help is the long text of --help.
func (*CopyCmd) Help() string {
	return `It copies committed records with their keys, headers, times and partitions, and joins no group.
For another cluster, each schema id is replaced by the id of the same schema there.
At its end it prints the flags with which a later run copies the rest.

    ottla copy orders orders-copy -o @-1h --filter 'total > 100'
    ottla copy orders orders --profile prod --to-profile test --create --register --dry-run`
}

// Run prints a row for each partition that got records, and says where to continue.
func (c *CopyCmd) Run(ctx context.Context, io cli.Streams) error {
	c.Offset = cutFormat(c.Offset, &c.Output, "table")
	io = io.As(c.Output)
	types, err := c.LoadTypes(&c.Connection, io, c.Topic)
	if err != nil {
		return err
	}
	c.spellKey(types, c.Topic)

	where, err := c.parse(c.Offset, atStart)
	if err != nil {
		return cli.Usagef("copy: %w", err)
	}
	partitioner, err := parsePartitioner(c.Partitioner)
	if err != nil {
		return err
	}
	c.Repartition = c.Repartition || partitioner != nil
	if c.Repartition && c.KeepPartitions {
		return cli.Usagef("copy: use either --keep-partitions, or --repartition or --partitioner")
	}
	after, err := parseMark(c.After)
	if err != nil {
		return err
	}
	if after != nil && c.Offset == nil && c.Partition == nil {
		return cli.Usagef("copy: --after needs the -o flags that were printed with it")
	}
	other, err := c.Target()
	if err != nil {
		return err
	}
	return c.WithSession(ctx, io, func(from *cli.Session) error {
		run := func(to *cli.Session) error {
			job := copyJob{CopyCmd: c, source: newSource(from, where, from.Consumer), to: to, other: other, types: types,
				partitioner: partitioner, after: after, places: map[copiedSchema][]schemajson.Place{}}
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
	to    *cli.Session
	other *cli.Connection // nil within one cluster
	plan  copyPlan
	after *copyMark // of the run that this one continues; may be nil

	partitioner partition.Partitioner // of the flag; may be nil
	fit         *browse.Fit

	types   *datatypes.Set
	search  *browse.Search        // of the current write
	schemas schemajson.Translator // its clients are nil until a record needs them
	places  map[copiedSchema][]schemajson.Place
	decoded decodeFlag // the sides of which a record has fit its schema

	bad  int        // records that --bad-records has copied or skipped
	rows copiedRows // of the current write
}

func (j *copyJob) run(ctx context.Context) error {
	cfg := j.from.Consumer
	cfg.Group = consumer.DefaultConfig().Group // not group.id of the properties
	cfg.Isolation = consumer.ReadCommitted
	cfg.MaxBytes = min(cfg.MaxBytes, 8<<20)
	j.cfg = cfg

	if err := j.planTopics(ctx); err != nil {
		return err
	}
	refusal := j.refuseLosses()
	if refusal != nil && !j.DryRun { // flags to continue with would only get around it
		return refusal
	}
	err := j.planSubjects(ctx)
	if err == nil {
		err = j.planKeys(ctx)
	}
	if j.DryRun {
		j.from.Notef("nothing was changed: leave out --dry-run to copy")
		return j.from.Show(j.planTable(), cli.JoinErrors([]error{refusal, err}))
	}
	var topic *target
	if err == nil {
		topic, err = j.prepareTarget(ctx)
	}
	if err != nil {
		at := j.newProgress()
		at.begin(j.from.Streams, j.plan.ranges)
		return j.report(ctx, at, err)
	}

	j.warnOfOldRows()
	at, failed := j.write(ctx, topic)
	refusesCodec := errors.Is(failed, errcode.UnsupportedCompressionType) || errors.Is(failed, errcode.UnsupportedForMessageFormat)
	if refusesCodec && j.plan.inheritsCodec && len(at.tally.parts) == 0 { // as Azure Event Hubs does
		j.from.Notef("warning: the target refuses %s, so the records are not compressed", j.to.Producer.Compression)
		j.to.Producer.Compression = producer.DefaultConfig().Compression
		j.bad = 0
		at, failed = j.write(ctx, topic)
	}
	if len(at.read) == 0 { // it has not begun
		return failed
	}
	blind := explainSearch(j.from.Streams, j.search, "To decode them, name their type with --value-type")
	if blind != nil && j.BadRecords != "stop" { // otherwise the copy has stopped at the first of them
		j.from.Notef("warning: %v", blind)
	}
	return j.report(ctx, at, j.withGaps(failed))
}

// write copies the records, and returns when each that it has submitted has its result.
func (j *copyJob) write(ctx context.Context, topic *target) (*copyProgress, error) {
	at := j.newProgress()
	j.search = browse.NewSearch(j.where.filter)
	if err := j.readRows(ctx); err != nil {
		return at, err
	}
	p, err := producer.New(j.to.Client, func(c *producer.Config) { *c = j.to.Producer })
	if err != nil {
		return at, cli.UsageError(err)
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	at.stop = stop
	var order *keyOrder
	if j.Repartition && j.plan.isTable() {
		order = newKeyOrder(len(j.plan.source.Partitions))
	}

	// Without --append, a continued run finds only the source's keys in the target, which say nothing of its writers.
	origin := browse.Origin{Partition: j.fit.IsKnown && (j.Append || !j.continues())}
	var names []string // of the partitions; formatting one for each record would be a large part of the work
	for _, tp := range facts.Partitions(j.plan.source) {
		names = append(names, tp.String())
	}
	submit := func(r *consumer.Record) error {
		place := position{names[r.Partition], int(r.Offset)}
		out, wanted, err := j.convert(reading, r)
		now := time.Now() // once for all checks, since the clock costs more than they do
		if wanted && err == nil {
			err = cmp.Or(j.checkPlacement(r.Key != nil), j.checkAge(r, now))
		}
		if wanted && err == nil {
			err = topic.check(reading, out, origin, place, now)
		}
		if wanted && err == nil {
			err = at.submit(reading, p, r, out)
		}
		if err != nil {
			return fmt.Errorf("%v: %w", place, err)
		}
		if wanted && order != nil {
			order.add(r)
		}
		at.pass(r, now)
		return nil
	}
	failed := j.readAll(reading, at, submit)
	ending, release := withGracePeriod(ctx, j.from)
	closed := p.Shutdown(ending)
	release()

	if order != nil {
		failed = cmp.Or(failed, order.check(j.from.Streams, j.AllowLoss))
	}
	if ctx.Err() == nil {
		failed = cmp.Or(at.tally.err(), failed, closed) // a record that fails has also stopped the reading
	}
	return at, cmp.Or(failed, at.tally.err())
}

// readAll calls visit for each record of the copy, until the first error.
func (j *copyJob) readAll(ctx context.Context, at *copyProgress, visit func(*consumer.Record) error) error {
	readRanges := j.readRanges
	if j.Repartition {
		readRanges = j.readByTime
	}
	read := func(ranges []facts.Range) error {
		at.begin(j.from.Streams, ranges)
		defer at.bar.Done()
		err := readRanges(ctx, ranges, visit)
		if err == nil {
			at.finish(ranges)
		}
		return err
	}

	j.late = j.plan.late
	if err := read(j.plan.ranges); err != nil {
		return err
	}
	return j.readLate(ctx, read)
}

func placeOf(r *consumer.Record) position {
	return position{r.TopicPartition().String(), int(r.Offset)}
}
