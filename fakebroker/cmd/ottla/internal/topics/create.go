package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// createCmd creates topics with the same settings.
type createCmd struct {
	cli.TableCmd
	Topics      []string          `arg:"" name:"topic" help:"Topic names. NAME:PARTITIONS sets the number of partitions of one topic."`
	Partitions  int               `short:"p" help:"Number of partitions (default: the broker's num.partitions)."`
	Replicas    int               `short:"r" name:"replication-factor" aliases:"replicas" help:"Replicas of each partition (default: the broker's default.replication.factor)."`
	Config      map[string]string `short:"c" placeholder:"KEY=VALUE" mapsep:"none" help:"Set a topic config, such as retention.ms=7d (may be repeated)."`
	IfNotExists bool              `help:"Ignore topics that exist. To change them, use 'ottla topics ensure'."`
	DryRun      bool              `help:"Change nothing. Only check whether it would succeed."`
}

// Run prints a row for each new topic, and returns the errors of the others.
func (c *createCmd) Run(ctx context.Context, io cli.Streams) error {
	topics, err := newTopics(c.Topics, admin.NewTopic{Partitions: c.Partitions, Replicas: c.Replicas, Configs: c.Config})
	if err != nil {
		return cli.UsageError(err)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		var change loss.Change
		for _, t := range topics {
			change.Writes = append(change.Writes, t.Name)
		}
		s.WarnOf(ctx, change)
		create := s.Admin.CreateTopics
		if c.DryRun {
			create = s.Admin.ValidateTopics
		}
		rows, _ := create(ctx, topics...) // each row has its own error
		t := cli.NewTable("name", "id", "partitions", "replicas")
		var errs []error
		for _, r := range rows {
			switch {
			case r.Err == nil:
				var id any
				if !r.ID.IsZero() {
					id = r.ID.String()
				}
				t.Add(r.Name, id, cli.NilIfNegative(r.Partitions), cli.NilIfNegative(r.Replicas))
			case !c.IfNotExists || !errors.Is(r.Err, errcode.TopicAlreadyExists):
				errs = append(errs, r.Err)
			}
		}
		var err error
		if len(t.Rows) > 0 || c.Output != "table" {
			err = io.PrintTable(t)
		}
		return cmp.Or(cli.JoinErrors(errs), err)
	})
}

// newTopics returns a topic for each argument, NAME or NAME:PARTITIONS, with the settings of common.
func newTopics(args []string, common admin.NewTopic) (topics []admin.NewTopic, err error) {
	common.Configs = loss.Values(common.Configs)
	for _, arg := range args {
		t := common
		name, partitions, given := strings.Cut(arg, ":")
		t.Name = name
		if given {
			n, err := when.Int(partitions, 32)
			t.Partitions = int(n)
			if err != nil || n < 1 || name == "" {
				return nil, fmt.Errorf("%q: expected NAME or NAME:PARTITIONS, such as orders:6", arg)
			}
		}
		topics = append(topics, t)
	}
	return topics, nil
}
