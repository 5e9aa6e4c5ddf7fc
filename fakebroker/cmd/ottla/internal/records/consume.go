package records

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	browse "github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// ConsumeCmd prints records.
type ConsumeCmd struct {
	cli.Connection
	Topics        []string `arg:"" optional:"" name:"topic" help:"Topics to read."`
	TopicFlag     []string `name:"topic" short:"t" hidden:""` // as kcat and kafka-console-consumer take it
	FromBeginning bool     `help:"The same as -o start."`
	Offset        []string `short:"o" sep:"none" placeholder:"WHERE" help:"Where to start: start, end, an offset, -N (the last N records of each partition), @TIME, @-1h (an hour ago), or P:N (only partition P, at offset N; may be repeated). Default: end, or start with -e. -o json and -o jsonl set the output format."`
	selection
	Group        string `short:"g" aliases:"G" placeholder:"GROUP" help:"Read as a member of this consumer group: start at its committed offsets, and commit the records that were printed. -o then applies only to partitions without a committed offset."`
	Count        int64  `short:"n" aliases:"c,num,max-messages" placeholder:"N" help:"Stop after N records."`
	Exit         bool   `short:"e" help:"Stop at the current end of the topics."`
	Format       string `short:"f" xor:"format" placeholder:"FORMAT" help:"Print each record in this format, as kcat does: %t topic, %p partition, %o offset, %T timestamp in ms, %d time in UTC, %k key, %s value, %h headers, %K key size, %S value size; \\n, \\t and \\xHH."`
	KeySeparator string `short:"K" xor:"format" placeholder:"SEP" help:"Print the key and SEP before each value."`
	Output       string `default:"text" enum:"text,json,jsonl" help:"Print text (values, or the format of -f), jsonl (one object per line) or json (one array)."`
	Isolation    string `default:"" enum:",read_committed,read_uncommitted" aliases:"isolation-level" placeholder:"LEVEL" help:"read_committed skips records of open and aborted transactions; read_uncommitted prints them (default: isolation.level of the properties)."`

	ShareGroup string `placeholder:"GROUP" help:"Read the topics as a queue, as a member of this share group."`
	Ack        string `default:"" enum:",accept,release,reject" placeholder:"TYPE" help:"With --share-group: acknowledge each printed record with accept, release or reject (default: accept)."`

	Decode       decodeFlag `aliases:"use-schema-registry" group:"Schema registry" help:"Print Avro, Protobuf and JSON Schema data as JSON. --decode=value or --decode=key decodes only one side. --registry implies it."`
	registryFlag `group:"Schema registry"`
	cli.TypeFlags
}

// Run prints records until Ctrl-C, the count of -n, or with -e the end of the topics.
func (c *ConsumeCmd) Run(ctx context.Context, std cli.Streams) error {
	c.Topics = append(c.Topics, c.TopicFlag...)
	if len(c.Topics) == 0 {
		return cli.Usagef("<topic> is missing: ottla consume <topic> ... [flags]")
	}
	if c.FromBeginning {
		c.Offset = append(c.Offset, "start")
	}
	types, err := c.LoadTypes(&c.Connection, std, c.Topics...)
	if err != nil {
		return err
	}
	c.spellKey(types, c.Topics...)

	where, err := c.positions()
	if err := cmp.Or(c.checkShare(), err); err != nil {
		return cli.Usagef("consume: %w", err)
	}
	show, err := c.newPrinter(std, where.filter)
	if err != nil {
		return cli.Usagef("consume: %w", err)
	}
	show.decoder.types = types
	if show.decoder.sides != (decodeFlag{}) {
		schemas, err := c.connectRegistry(&c.Connection, std)
		if err != nil {
			return err
		}
		defer schemas.Disconnect()
		show.decoder.schemas = schemas
		show.decoder.guess.registry = c.GuessedRegistry()
	}
	if c.ShareGroup != "" {
		err = c.share(ctx, std, show)
	} else {
		err = c.consume(ctx, std, where, show)
	}
	explainSearch(std, show.search, show.decoder.advice())
	if interrupted := ctx.Err() != nil; interrupted && show.decoder.failed > 0 { // main then prints no error
		std.Notef("%v", show.decoder.err())
	}
	return cmp.Or(err, show.decoder.err())
}

// positions parses the flags that choose records. A value of -o that names an output format sets c.Output.
func (c *ConsumeCmd) positions() (positions, error) {
	c.Offset = cutFormat(c.Offset, &c.Output, "text")
	switch {
	case c.Count < 0:
		return positions{}, fmt.Errorf("-n %d: expected a number of records", c.Count)
	case c.Until+c.Filter != "" && c.Group+c.ShareGroup != "":
		return positions{}, errors.New("--until and --filter take no group: it would lose the other records")
	case c.Key != "" && c.Group+c.ShareGroup != "":
		return positions{}, errors.New("--key takes no group: it would lose the other records")
	case c.Exit || c.Until != "":
		c.Exit = true
		return c.parse(c.Offset, atStart) // from the end, it would print nothing
	}
	return c.parse(c.Offset, atEnd)
}

func (c *ConsumeCmd) newPrinter(std cli.Streams, filter browse.Filter) (p *printer, err error) {
	p = &printer{w: bufio.NewWriterSize(cli.Unescaped(std.Out), 1<<16), out: std.Out, form: c.Output,
		filter: filter, search: browse.NewSearch(filter), most: c.Count}
	format := cmp.Or(c.Format, `%s\n`)
	switch {
	case c.Format != "" && c.Output != "text":
		return nil, fmt.Errorf("-f works only with text output, not with %s", c.Output)
	case c.KeySeparator != "" && c.Output != "text":
		return nil, fmt.Errorf("-K works only with text output, not with %s", c.Output)
	case c.KeySeparator != "":
		format = "%k" + strings.ReplaceAll(c.KeySeparator, "%", "%%") + format
	}
	p.pieces, err = parseFormat(format)
	if err != nil {
		return nil, err
	}
	sides := c.Decode
	if c.Registry != "" && sides == (decodeFlag{}) {
		sides = decodeFlag{key: true, value: true}
	}
	interprets := cli.IsTerminal(std.Out) || c.Output != "text" || filter != nil // and does not just pass on the bytes
	suggests := c.Output != "text" || (interprets && sides == decodeFlag{})      // a dump may go to another cluster
	p.decoder = decoder{std: std, needed: decodeFlag{key: p.prints("k"), value: p.prints("sv")},
		sides: decodeFlag{key: sides.key && p.prints("k"), value: sides.value && p.prints("sv")}}
	if suggests {
		p.decoder.suggest = decodeFlag{key: !sides.key && p.prints("k"), value: !sides.value && p.prints("sv")}
	}
	return p, nil
}

// consume reads assigned partitions, or as a member of a consumer group.
func (c *ConsumeCmd) consume(ctx context.Context, std cli.Streams, where positions, show *printer) error {
	return c.WithSession(ctx, std, func(s *cli.Session) error {
		cfg := s.Consumer
		switch c.Isolation {
		case "read_committed":
			cfg.Isolation = consumer.ReadCommitted
		case "read_uncommitted":
			cfg.Isolation = consumer.ReadUncommitted
		}
		cfg.FailFast, cfg.UntilEnd = true, c.Exit
		job := consumeJob{c, source{from: s, where: where, cfg: cfg}, show}
		read := job.readAssigned
		if c.Group != "" {
			read = job.readAsMember
		}
		return cmp.Or(read(ctx), show.end())
	})
}

// consumeJob is a run of consume with its connection.
type consumeJob struct {
	*ConsumeCmd
	source
	show *printer
}

// readAssigned reads without a group.
func (j *consumeJob) readAssigned(ctx context.Context) error {
	j.cfg.Group = consumer.DefaultConfig().Group // group.id of the properties is for -g
	list, err := j.chosen(ctx, j.Topics...)
	if err != nil {
		return err
	}
	if start, ok := j.where.place(); ok && j.Until == "" {
		for _, tp := range list {
			consumer.AssignAt(tp.Topic, tp.Partition, start)(&j.cfg)
		}
		return j.readWith(ctx, j.cfg, nil)
	}

	return j.inRounds(ctx, list, func(ranges []facts.Range) error {
		cfg, ends := j.assigned(ranges)
		if j.Until == "" { // -o -N goes on with new records
			ends = nil
		}
		err := j.readWith(ctx, cfg, ends)
		if j.show.isFull() {
			j.late = nil
		}
		return err
	})
}

// readWith runs a consumer. ends is nil without --until.
func (j *consumeJob) readWith(ctx context.Context, cfg consumer.Config, ends map[admin.TopicPartition]int64) error {
	r, err := consumer.New(j.from.Client, func(c *consumer.Config) { *c = cfg })
	if err != nil {
		return cli.UsageError(err)
	}
	if j.late != nil && !j.Exit { // the others never end, so these cannot come after them
		var adding sync.WaitGroup
		var stop context.CancelCauseFunc
		ctx, stop = context.WithCancelCause(ctx)
		defer adding.Wait()
		defer stop(nil)
		adding.Go(func() { // ends with ctx
			if err := j.addLate(ctx, r); err != nil {
				stop(err)
			}
		})
	}
	err = cmp.Or(j.read(ctx, r, ends), j.show.flush())
	return cmp.Or(err, j.leave(ctx, r, err)) // commits, so it comes after the last write
}

// addLate waits for the leaders of the late partitions, and then lets r read them, too.
func (j *consumeJob) addLate(ctx context.Context, r *consumer.Consumer) error {
	ranges, err := j.ranges(ctx, j.late)
	if err != nil {
		return err
	}
	cfg, _ := j.assigned(ranges)
	return r.Add(cfg.Assigned...)
}

// read prints records until -n, -e or --until is satisfied. It flushes after each poll, so that a pipe gets them
// without delay.
func (j *consumeJob) read(ctx context.Context, r *consumer.Consumer, ends map[admin.TopicPartition]int64) error {
	progress := cli.NewProgress(j.from.Err, -1)
	defer progress.Done()
	showsProgress := j.Exit && isFile(j.from.Out) // the reader of a pipe may write to the terminal
	poll, stop := j.poller(ctx, r)
	defer stop()

	for {
		records, err := poll(int(min(j.Count-j.show.n, 500)))
		for i := range records {
			record := &records[i]
			if end, bounded := ends[record.TopicPartition()]; bounded && record.Offset >= end {
				_ = r.Remove(record.TopicPartition()) // an earlier record of this poll may have removed it
				continue
			}
			if err := j.show.record(ctx, record); err != nil || j.show.isFull() {
				return err
			}
		}
		if flushed := j.show.flush(); flushed != nil {
			return flushed
		}
		if errors.Is(err, io.EOF) || (ends != nil && len(r.Partitions()) == 0) {
			return nil
		}
		if err != nil {
			return err
		}
		if showsProgress {
			progress.Set(j.show.n, shown.Count(j.show.n, "record"))
		}
	}
}

func isFile(w io.Writer) bool {
	file, _ := w.(*os.File)
	info, err := file.Stat() // it fails for nil
	return err == nil && info.Mode().IsRegular()
}

// poller returns Poll. For a dump that may be written to a topic again, it returns one that warns of transactions.
// Only batches tell of them.
func (j *consumeJob) poller(ctx context.Context,
	r *consumer.Consumer) (poll func(most int) ([]consumer.Record, error), stop func()) {
	isDump := j.Output != "text" && j.Group == "" && j.Isolation == ""
	if !isDump || r.Config().Isolation == consumer.ReadCommitted {
		return func(most int) ([]consumer.Record, error) { return r.Poll(ctx, most) }, func() {}
	}
	next, stop := iter.Pull2(r.Batches(ctx))
	warn := sync.OnceFunc(func() {
		j.from.Notef("warning: the topic has transactions, and the records of aborted and open ones are printed, too: " +
			"add --isolation read_committed, or use 'ottla copy'")
	})
	return func(int) ([]consumer.Record, error) {
		batch, err, more := next()
		if !more {
			return nil, io.EOF
		}
		if batch.Transactional {
			warn()
		}
		return slices.Collect(batch.Records()), err
	}, stop
}
