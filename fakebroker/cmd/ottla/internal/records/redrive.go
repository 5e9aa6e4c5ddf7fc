package records

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
)

// RedriveCmd sends the records of a dead letter queue (DLQ) back to their topics.
type RedriveCmd struct {
	cli.TableCmd
	Topic    string `arg:"" help:"The dead-letter topic. Nothing is deleted from it."`
	To       string `placeholder:"TOPIC" help:"Send the records to this retry topic of the group that failed on them. Other groups then do not get them twice."`
	Group    string `short:"g" placeholder:"ID" help:"Consumer group that stores the progress, so that the next run continues there (default: TOPIC-redrive)."`
	Error    string `placeholder:"TEXT" help:"Send only records whose error contains TEXT. The group skips the others for good, so name a new one with --group."`
	FailedIn string `placeholder:"ID" help:"Send only records that have failed in this consumer group. Needs --group, too."`
	Execute  bool   `short:"y" aliases:"yes" help:"Send the records. Without this flag, the command only counts them."`
}

// Run prints how many records go to each topic, also after an error.
func (c *RedriveCmd) Run(ctx context.Context, io cli.Streams) error {
	opts := []consumer.RedriveOption{consumer.RedriveTo(c.To), consumer.RedriveGroup(c.Group)}
	others := 0
	if c.Error != "" || c.FailedIn != "" {
		if c.Group == "" {
			return cli.Usagef("redrive: --failed-in or --error needs --group: " +
				"otherwise a later run would miss the records that this one skips")
		}
		opts = append(opts, consumer.RedriveIf(func(r consumer.Record) bool {
			wanted := strings.Contains(string(r.Headers.Get(consumer.HeaderDeadMessage)), c.Error) &&
				(c.FailedIn == "" || string(r.Headers.Get(consumer.HeaderDeadGroup)) == c.FailedIn)
			if !wanted {
				others++
			}
			return wanted
		}))
	}
	if !c.Execute {
		opts = append(opts, consumer.RedriveDryRun())
	} else {
		c.Logger = cli.WarningLogger(io.Err) // Redrive warns if the brokers cannot keep its position
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		topics, err := s.Topics(ctx, c.Topic)
		if err != nil {
			return err
		}
		s.WarnOf(ctx, loss.Change{Writes: []string{c.To}})
		missing := c.awaitLetters(ctx, s, facts.Partitions(topics...))
		result, failed := consumer.Redrive(ctx, s.Client, c.Topic, opts...)
		t := cli.NewTable("topic", "records", "sent")
		for _, topic := range slices.Sorted(maps.Keys(result.Sent)) {
			t.Add(topic, result.Sent[topic], c.Execute)
		}
		err = io.PrintTable(t)
		if n := result.Skipped - others; n > 0 {
			io.Notef("%d records are skipped: their topic is gone, or they lack the header %s or a copy of what has failed", n, consumer.HeaderDeadTopic)
		}
		switch {
		case failed != nil:
		case len(result.Sent) == 0 && result.Skipped > others:
			failed = errors.New("no record can be sent: redrive reads the dead letters of package consumer. " +
				"The console sends back those of Kafka Connect, Kafka Streams and Spring, one by one")
		case result.Skipped > others && c.Execute:
			failed = errors.New("not all dead letters were sent. To try the skipped ones again, use another --group")
		case len(result.Sent) == 0:
			io.Notef("there are no new dead letters to send; with another --group, the command starts at the oldest one")
		case !c.Execute:
			io.Notef("nothing was sent: add --execute to send these records")
		}
		return cli.JoinErrors([]error{cmp.Or(failed, err), missing})
	})
}

// awaitLetters waits for the open transactions of the dead-letter topic, because Redrive stops before them. Its error
// says which dead letters the run will miss.
func (c *RedriveCmd) awaitLetters(ctx context.Context, s *cli.Session, list []admin.TopicPartition) error {
	adm := admin.New(s.Client)
	from := newSource(s, positions{}, consumer.DefaultConfig())
	logs, err := facts.Ranges(ctx, adm, admin.Latest, list)
	if err != nil {
		return err
	}
	stable, err := adm.ListOffsets(ctx, admin.LastStable, list...)
	if err != nil {
		return err
	}

	c.noteExpired(ctx, from, logs)
	var open []facts.Range
	for i, log := range logs {
		log.Start = max(log.Start, stable[i].Offset)
		if log.Size() > 0 {
			open = append(open, log)
		}
	}
	return from.withGaps(from.readRanges(ctx, open, func(*consumer.Record) error { return nil }))
}

// noteExpired finds the dead letters that retention has deleted since the last run. With --execute it moves the group
// past them, because Redrive commits nothing in an empty partition, and each later run would fail too.
func (c *RedriveCmd) noteExpired(ctx context.Context, dead source, logs []facts.Range) {
	group, past := cmp.Or(c.Group, c.Topic+"-redrive"), map[admin.TopicPartition]admin.NewOffset{}
	sent, _ := dead.from.Admin.ListGroupOffsetsNow(ctx, group) // Redrive reports a real problem
	for _, log := range logs {
		i := slices.IndexFunc(sent, func(o admin.GroupOffset) bool { return o.TopicPartition == log.TopicPartition })
		if i >= 0 && sent[i].Offset >= 0 && sent[i].Offset < log.Start {
			dead.reader.Jumped(log.TopicPartition, sent[i].Offset, log.Start)
			past[log.TopicPartition] = admin.NewOffset{Offset: log.Start}
		}
	}
	if c.Execute && len(past) > 0 {
		_, _ = dead.from.Admin.AlterGroupOffsets(ctx, group, past) // otherwise the next run reports the gap again
	}
}
