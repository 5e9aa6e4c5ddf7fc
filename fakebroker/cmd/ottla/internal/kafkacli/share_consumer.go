package kafkacli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/records"
)

// ShareConsumerCmd is Apache Kafka's kafka-console-share-consumer, with its flags and its output. It cannot embed
// cli.Connection, because that tool's --property configures the formatter.
type ShareConsumerCmd struct {
	BootstrapServer string            `env:"OTTLA_BOOTSTRAP" placeholder:"HOST:PORT,..." help:"Brokers to connect to."`
	CommandConfig   string            `aliases:"consumer-config" placeholder:"FILE" help:"A properties file of a Java consumer."`
	CommandProperty map[string]string `aliases:"consumer-property" mapsep:"none" placeholder:"KEY=VALUE" help:"One property of the consumer (may be repeated)."`
	Profile         string            `placeholder:"NAME" help:"Use the settings saved with 'ottla profiles set'."`
	cli.ReuseFlag
	connection cli.Connection

	Topic       string `required:"" help:"The topic to read."`
	Group       string `help:"The share group (default: group.id of the properties, or console-share-consumer)."`
	MaxMessages int64  `placeholder:"N" help:"Stop after N records."`
	TimeoutMs   int64  `placeholder:"MS" help:"Stop if no record arrives within this time."`
	Reject      bool   `xor:"ack" help:"Reject the records."`
	Release     bool   `xor:"ack" help:"Release the records."`

	FormatterProperty map[string]string `aliases:"property" mapsep:"none" placeholder:"KEY=VALUE" help:"print.timestamp, print.partition, print.offset, print.delivery, print.epoch, print.headers, print.key, print.value, key.separator, line.separator, headers.separator, null.literal."`
	FormatterConfig   string            `placeholder:"FILE" help:"A file with formatter properties."`

	Formatter            string `hidden:""`
	KeyDeserializer      string `hidden:""`
	ValueDeserializer    string `hidden:""`
	RejectMessageOnError bool   `hidden:""` // no effect: printing bytes cannot fail
	EnableSystestEvents  bool   `hidden:""`
}

// AfterApply is called by kong after parsing.
func (c *ShareConsumerCmd) AfterApply(line *kong.Context) error { return c.connection.AfterApply(line) }

// format returns the properties of the formatter.
func (c *ShareConsumerCmd) format() (map[string]string, error) {
	all := map[string]string{"print.value": "true", "key.separator": "\t", "line.separator": "\n", "headers.separator": ",", "null.literal": "null"}
	if c.FormatterConfig != "" {
		file, err := cli.ReadProperties(c.FormatterConfig)
		if err != nil {
			return nil, fmt.Errorf("--formatter-config: %w", err)
		}
		maps.Copy(all, file)
	}
	maps.Copy(all, c.FormatterProperty)
	for _, class := range []string{c.Formatter, c.KeyDeserializer, c.ValueDeserializer,
		all["key.deserializer"], all["value.deserializer"], all["headers.deserializer"]} {
		if class != "" && !strings.HasSuffix(class, ".DefaultMessageFormatter") && !strings.HasSuffix(class, ".StringDeserializer") {
			return nil, fmt.Errorf("%s is a Java class, which ottla cannot load: use 'ottla consume --share-group' with -f or -o jsonl", class)
		}
	}
	return all, nil
}

// Run prints records until --max-messages, --timeout-ms or Ctrl-C ends it.
func (c *ShareConsumerCmd) Run(ctx context.Context, std cli.Streams) error {
	format, err := c.format()
	if err != nil {
		return cli.Usagef("kafka-console-share-consumer: %w", err)
	}
	ack := "accept"
	if c.Reject {
		ack = "reject"
	} else if c.Release {
		ack = "release"
	}
	quiet := time.Duration(math.MaxInt64)
	if c.TimeoutMs > 0 {
		quiet = time.Duration(c.TimeoutMs) * time.Millisecond
	}
	to := &c.connection
	to.Logger = cli.WarningLogger(std.Err)
	return to.WithSession(ctx, std, func(s *cli.Session) error {
		ctx, stop := context.WithCancelCause(ctx)
		defer stop(nil)
		timer := time.AfterFunc(quiet, func() { stop(io.EOF) })
		defer timer.Stop()
		s.Consumer.From = cmp.Or(s.Consumer.From, consumer.Latest) // as Kafka's tool, it leaves the start to the group's config
		seam.KeepGroupConfigs(&s.Consumer)
		n, err := records.ConsumeShared(ctx, s, cmp.Or(c.Group, s.Consumer.Group.ID, "console-share-consumer"),
			[]string{c.Topic}, c.MaxMessages, ack, func(d consumer.Delivery) error {
				timer.Reset(quiet)
				_, err := io.WriteString(cli.Unescaped(std.Out), consoleLine(std.Out, format, d))
				return err
			})
		fmt.Fprintf(std.Err, "Processed a total of %d messages\n", n)
		if c.EnableSystestEvents {
			std.Println("shutdown_complete")
		}
		if err == io.EOF {
			return nil
		}
		return err
	})
}

// consoleLine formats a record as Kafka's console share consumer does. That tool never prints a leader epoch.
func consoleLine(out io.Writer, format map[string]string, d consumer.Delivery) string {
	text := func(b []byte) string {
		if b == nil {
			return format["null.literal"]
		}
		return string(cli.RecordData(out, b))
	}
	var headers, fields []string
	for _, h := range d.Headers {
		headers = append(headers, string(cli.RecordData(out, []byte(h.Key)))+":"+text(h.Value))
	}
	for _, f := range [][2]string{
		{"timestamp", fmt.Sprintf("%s:%d", d.TimestampType, records.TimestampMs(&d.Record))}, {"partition", fmt.Sprint("Partition:", d.Partition)},
		{"offset", fmt.Sprint("Offset:", d.Offset)}, {"delivery", fmt.Sprint("Delivery:", d.Count)}, {"epoch", "Epoch:NOT_PRESENT"},
		{"headers", cmp.Or(strings.Join(headers, format["headers.separator"]), "NO_HEADERS")}, {"key", text(d.Key)}, {"value", text(d.Value)},
	} {
		if strings.EqualFold(format["print."+f[0]], "true") {
			fields = append(fields, f[1])
		}
	}
	return strings.Join(fields, format["key.separator"]) + format["line.separator"]
}
