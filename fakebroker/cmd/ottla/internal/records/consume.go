package records

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// ConsumeCmd prints records.
type ConsumeCmd struct {
	cli.Connection
	Topics        []string `arg:"" optional:"" name:"topic" help:"Topics to read."`
	TopicFlag     []string `name:"topic" short:"t" hidden:""` // as kcat and kafka-console-consumer take it
	FromBeginning bool     `help:"The same as -o start."`
	Offset        []string `short:"o" sep:"none" placeholder:"WHERE" help:"Where to start: start, end, an offset, -N (the last N records of each partition), @TIME, @-1h (an hour ago), or P:N (only partition P, at offset N; may be repeated). Default: end, or start with -e. -o json and -o jsonl set the output format."`
	Partition     []int32  `short:"p" aliases:"partitions" help:"Read only these partitions."`
	Group         string   `short:"g" aliases:"G" placeholder:"GROUP" help:"Read as a member of this consumer group: start at its committed offsets, and commit the records that were printed. -o then applies only to partitions without a committed offset."`
	Count         int64    `short:"n" aliases:"c,num,max-messages" placeholder:"N" help:"Stop after N records."`
	Exit          bool     `short:"e" help:"Stop at the current end of the topics."`
	Format        string   `short:"f" xor:"format" placeholder:"FORMAT" help:"Print each record in this format, as kcat does: %t topic, %p partition, %o offset, %T timestamp in ms, %k key, %s value, %h headers, %K key size, %S value size; \\n, \\t and \\xHH."`
	KeySeparator  string   `short:"K" xor:"format" placeholder:"SEP" help:"Print the key and SEP before each value."`
	Output        string   `default:"text" enum:"text,json,jsonl" help:"Print text (values, or the format of -f), jsonl (one object per line) or json (one array)."`
	Isolation     string   `default:"" enum:",read_committed,read_uncommitted" aliases:"isolation-level" placeholder:"LEVEL" help:"read_committed skips records of open and aborted transactions; read_uncommitted prints them (default: isolation.level of the properties)."`

	ShareGroup string `placeholder:"GROUP" help:"Read the topics as a queue, as a member of this share group."`
	Ack        string `default:"" enum:",accept,release,reject" placeholder:"TYPE" help:"With --share-group: acknowledge each printed record with accept, release or reject (default: accept)."`

	Decode       decodeFlag `aliases:"use-schema-registry" group:"Schema registry" help:"Print Avro, Protobuf and JSON Schema data as JSON. --decode=value or --decode=key decodes only one side. --registry implies it."`
	registryFlag `group:"Schema registry"`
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
	where, err := c.where(time.Now())
	if err := cmp.Or(c.checkShare(), err); err != nil {
		return cli.Usagef("consume: %w", err)
	}
	show, err := c.newPrinter(std)
	if err != nil {
		return cli.Usagef("consume: %w", err)
	}
	if show.decoder.sides != (decodeFlag{}) {
		schemas, connection, err := c.connectRegistry(&c.Connection, std)
		if err != nil {
			return err
		}
		defer connection.Close()
		show.decoder.schemas = schemas
	}
	if c.ShareGroup != "" {
		err = c.share(ctx, std, show)
	} else {
		err = c.consume(ctx, std, where, show)
	}
	return cmp.Or(err, show.decoder.err())
}

func (c *ConsumeCmd) newPrinter(std cli.Streams) (p *printer, err error) {
	p = &printer{w: bufio.NewWriterSize(cli.Unescaped(std.Out), 1<<16), out: std.Out, form: c.Output}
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
	p.decoder = decoder{stderr: std.Err, suggest: sides == decodeFlag{} && p.prints("sv") && cli.IsTerminal(std.Out),
		sides: decodeFlag{key: sides.key && p.prints("k"), value: sides.value && p.prints("sv")}}
	return p, nil
}

// consume reads assigned partitions, or as a member of a consumer group.
func (c *ConsumeCmd) consume(ctx context.Context, std cli.Streams, where startPositions, show *printer) error {
	return c.WithSession(ctx, std, func(s *cli.Session) error {
		cfg := s.Consumer
		switch c.Isolation {
		case "read_committed":
			cfg.Isolation = consumer.ReadCommitted
		case "read_uncommitted":
			cfg.Isolation = consumer.ReadUncommitted
		}
		cfg.FailFast, cfg.UntilEnd = true, c.Exit
		choose := c.assign
		if c.Group != "" {
			choose = c.subscribe
		}
		if err := choose(ctx, s, &cfg, where); err != nil {
			return err
		}
		r, err := consumer.New(s.Client, func(c *consumer.Config) { *c = cfg })
		if err != nil {
			return cli.UsageError(err)
		}
		s.ExplainWait(func() string { return cmp.Or(show.decoder.waitReason(), c.waitReason(r.Health())) })
		err = c.read(ctx, r, show)
		if ended := show.end(); err == nil {
			err = ended
		}
		return cmp.Or(err, c.leave(ctx, r, err)) // commits, so it comes after the last write
	})
}

// waitReason returns why the consumer gets no records, or "".
func (c *ConsumeCmd) waitReason(h consumer.Health) string {
	if len(h.Problems) == 0 && !h.Joined {
		return fmt.Sprintf("still waiting to join group %s; 'ottla groups describe' shows its state", c.Group)
	}
	return strings.Join(h.Problems, "; ")
}

// assign configures the consumer to read partitions without a group.
func (c *ConsumeCmd) assign(ctx context.Context, s *cli.Session, cfg *consumer.Config, where startPositions) error {
	cfg.Group = consumer.DefaultConfig().Group // group.id of the properties is for -g
	starts, err := startOffsets(ctx, s, c.Topics, c.Partition, where, cfg.Isolation)
	cfg.Assigned = starts
	return err
}

// read prints records until -n or -e is satisfied. It flushes after each poll, so that a pipe gets them without delay.
func (c *ConsumeCmd) read(ctx context.Context, r *consumer.Consumer, show *printer) error {
	for n := int64(0); c.Count == 0 || n < c.Count; {
		most := 0
		if c.Count > 0 {
			most = int(min(c.Count-n, 500))
		}
		records, err := r.Poll(ctx, most)
		for i := range records {
			if err := show.record(ctx, &records[i]); err != nil {
				return err
			}
			n++
		}
		if flushed := show.flush(); flushed != nil {
			return flushed
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// startOffsets returns the partitions to read, each with its first offset.
func startOffsets(ctx context.Context, s *cli.Session, names []string, only []int32, from startPositions, isolation consumer.IsolationLevel) ([]consumer.Assignment, error) {
	topics, err := s.Topics(ctx, names...)
	if err != nil {
		return nil, err
	}
	var list []admin.TopicPartition
	for _, t := range topics {
		some, err := from.partitions(t, only)
		if err != nil {
			return nil, err
		}
		list = append(list, some...)
	}
	last := admin.Latest
	if isolation == consumer.ReadCommitted {
		last = admin.LastStable
	}
	starts, ends, err := s.StartsAndEnds(ctx, last, list)
	if err != nil {
		return nil, err
	}
	times := ends
	if !from.at.IsZero() {
		times, err = s.Admin.ListOffsets(ctx, admin.At(from.at), list...)
		if err != nil {
			return nil, err
		}
	}
	out := make([]consumer.Assignment, len(list))
	for i, tp := range list {
		start, err := from.start(tp, starts[i].Offset, ends[i].Offset, times[i].Offset)
		if err != nil {
			return nil, err
		}
		out[i] = consumer.Assignment{TopicPartition: tp, Start: consumer.AtOffset(start)}
	}
	return out, nil
}
