package records

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/producer"
)

// ProduceCmd writes lines, or records in JSON, to a topic.
type ProduceCmd struct {
	cli.Connection
	cli.OutputFlag
	Topic         string   `arg:"" help:"Name of the topic. It must exist."`
	Files         []string `arg:"" optional:"" name:"file" help:"Files to write. Default: stdin, also written as -."`
	KeySeparator  string   `short:"k" placeholder:"SEP" help:"Split each line at the first SEP into key and value. Default: records have no key."`
	Header        []string `short:"H" sep:"none" placeholder:"NAME=VALUE" help:"Add a header to every record (may be repeated)."`
	Partition     int32    `short:"p" default:"-1" help:"Write all records to this partition. Default (-1): the key decides."`
	Repartition   bool     `help:"Ignore the partitions in JSON records."`
	Acks          string   `enum:",all,-1,0,1" default:"" placeholder:"all|0|1" help:"How many replicas must have a record before it counts as written (default: acks of the properties, or all)."`
	Compression   string   `short:"z" name:"compression" aliases:"codec" placeholder:"CODEC" help:"Compress with gzip, snappy, lz4 or zstd, or none."`
	TxnID         string   `name:"txn-id" placeholder:"ID" help:"Write all records in one transaction with this transactional id. If one fails, none is written (default: transactional.id of the properties)."`
	Input         string   `default:"lines" enum:"lines,jsonl" help:"lines: each line is a value. jsonl: each line is a record, as 'ottla consume -o jsonl' prints it."`
	MaxFailedShow int      `name:"max-errors" default:"5" help:"Describe at most this many failed records."`
}

// Run writes everything and waits for the acknowledgements. What was written is printed by partition; a record that could
// not be is an error, and does not keep the others.
func (c *ProduceCmd) Run(ctx context.Context, io cli.Streams) error {
	headers, err := c.headers()
	if err != nil {
		return cli.UsageError(err)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		c.configure(&s.Producer)
		topics, _ := s.Admin.DescribeTopics(ctx, c.Topic) // errors are in the rows
		if err := s.TopicErrors(ctx, topics); err != nil {
			return err
		}
		to, err := c.sink(ctx, s)
		if err != nil {
			return err
		}
		t := &tally{topic: c.Topic, show: c.MaxFailedShow}
		failed := c.feed(ctx, io, func(rec producer.Record, at string) error {
			rec.Topic, rec.Headers = c.Topic, append(rec.Headers, headers...)
			return to.submit(ctx, rec, func(a producer.Ack, err error) { t.verdict(a, err, at) })
		})
		ending, over := lastCall(ctx, io.Err)
		closed := to.end(ending, failed != nil)
		over()
		if closed != nil && to.atomic {
			t.parts = nil // what was acknowledged is not there, or nobody knows
		}
		if err := t.table().Print(io.Out, c.Output); failed == nil && closed == nil {
			closed = err
		}
		if ctx.Err() != nil && t.failed > 0 { // else nobody would hear of them
			fmt.Fprintf(io.Err, "ottla: %v\n", t.err())
		}
		return cli.JoinErrors([]error{failed, t.err(), closedError(closed, t)})
	})
}

// InterruptGrace is how long produce waits for answers when it is interrupted.
var InterruptGrace = 5 * time.Second

// lastCall returns a context for the end of produce. It outlives ctx a little: records that were sent may still be acknowledged.
func lastCall(ctx context.Context, stderr io.Writer) (ending context.Context, over func()) {
	ending, end := context.WithCancelCause(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	stop := context.AfterFunc(ctx, func() { // ends with over, which waits for it
		defer close(ended)
		late := time.NewTimer(InterruptGrace / 5)
		defer late.Stop()
		select {
		case <-ending.Done():
			return
		case <-late.C:
			fmt.Fprintf(stderr, "ottla: interrupted, waiting up to %v for the records that are not acknowledged yet\n", InterruptGrace)
		}
		late.Reset(InterruptGrace - InterruptGrace/5)
		select {
		case <-ending.Done():
		case <-late.C:
			end(context.Cause(ctx))
		}
	})
	return ending, func() {
		end(nil)
		if !stop() {
			<-ended
		}
	}
}

// closedError leaves out what the tally says in other words.
func closedError(err error, t *tally) error {
	if t.failed > 0 && !errors.Is(err, errAborted) {
		return nil
	}
	return err
}

// headers are those of the command line.
func (c *ProduceCmd) headers() (list []producer.Header, err error) {
	for _, h := range c.Header {
		name, value, ok := strings.Cut(h, "=")
		if !ok {
			return nil, fmt.Errorf("-H %s: expected NAME=VALUE", h)
		}
		list = append(list, producer.Header{Key: name, Value: []byte(value)})
	}
	return list, nil
}

// configure puts the flags over the properties.
func (c *ProduceCmd) configure(cfg *producer.Config) {
	switch c.Acks {
	case "all", "-1":
		cfg.Acks = producer.AcksAll
	case "0":
		cfg.Acks = producer.AcksNone
	case "1":
		cfg.Acks = producer.AcksLeader
	}
	if c.Compression != "" {
		cfg.Compression = producer.Codec(c.Compression)
	}
}

// feed reads all inputs and hands out their records, each with the place of its line.
func (c *ProduceCmd) feed(ctx context.Context, in cli.Streams, submit func(rec producer.Record, at string) error) error {
	files := c.Files
	if len(files) == 0 {
		files = []string{"-"}
	}
	for _, name := range files {
		r, place := in.In, "stdin"
		if name != "-" {
			f, err := os.Open(name)
			if err != nil {
				return err
			}
			defer f.Close()
			r, place = f, name
		}
		lines := bufio.NewReaderSize(r, 1<<16)
		for n := 1; ; n++ {
			line, err := lines.ReadBytes('\n')
			if err != nil && err != io.EOF {
				return fmt.Errorf("%s: %w", place, err)
			}
			if err == io.EOF && len(line) == 0 {
				break
			}
			at := fmt.Sprintf("%s:%d", place, n)
			rec, parseErr := c.record(bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r")))
			if parseErr != nil {
				return fmt.Errorf("%s: %w", at, parseErr)
			}
			if err := submit(rec, at); err != nil {
				return fmt.Errorf("%s: %w", at, err)
			}
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
		}
	}
	return nil
}

// record makes a record of a line.
func (c *ProduceCmd) record(line []byte) (rec producer.Record, err error) {
	if c.Input == "jsonl" {
		if rec, err = recordFromJSON(line); err != nil {
			return rec, err
		}
		if c.Repartition {
			rec = producer.Record{Key: rec.Key, Value: rec.Value, Headers: rec.Headers, Timestamp: rec.Timestamp}
		}
	} else {
		rec.Value = line
		if c.KeySeparator != "" {
			key, value, ok := bytes.Cut(line, []byte(c.KeySeparator))
			if !ok {
				return rec, fmt.Errorf("this line has no key separator %q", c.KeySeparator)
			}
			rec.Key, rec.Value = key, value
		}
	}
	if c.Partition >= 0 {
		rec = rec.To(c.Partition)
	}
	return rec, nil
}
