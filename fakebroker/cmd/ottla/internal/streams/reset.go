package streams

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Cmd groups the commands of 'ottla streams'.
type Cmd struct {
	Reset resetCmd `cmd:"" help:"Delete the state and the offsets of an application, so that it processes its inputs again. Shows them first; --yes deletes them."`
}

// resetCmd deletes the internal topics and the group of an application.
type resetCmd struct {
	cli.TableCmd
	Application string   `arg:"" help:"The name that the program gives to stream.New."`
	DeleteTopic []string `placeholder:"NAME" help:"Also delete this changelog or repartition topic, whose owner is not known (may be repeated)."`
	KeepTopic   []string `placeholder:"NAME" help:"Keep this topic, although it is named like an internal one (may be repeated)."`
	Yes         bool     `short:"y" aliases:"execute" help:"Delete them. Without this flag, the command only shows them."`
}

// Validate is called by the parser.
func (c *resetCmd) Validate() error {
	for _, name := range slices.Concat(c.DeleteTopic, c.KeepTopic) {
		if kindOf(c.Application, name) == "" {
			return fmt.Errorf("the topic %q is not named like an internal one: %[2]s-NAME-changelog or %[2]s-NAME-repartition",
				name, c.Application)
		}
		if slices.Contains(c.DeleteTopic, name) && slices.Contains(c.KeepTopic, name) {
			return fmt.Errorf("both --delete-topic and --keep-topic name %q", name)
		}
	}
	return nil
}

// RunConnected prints the plan, and carries it out with --yes. It fails if the plan cannot be carried out, even without
// --yes.
func (c *resetCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	f, err := gather(ctx, s, c.Application)
	if err != nil {
		return err
	}
	items, err := f.plan(c.DeleteTopic, c.KeepTopic)
	if len(f.truncated) > 0 {
		s.Notef("warning: the inputs %q no longer begin at offset 0. The state that their deleted records have built "+
			"cannot be built again", f.truncated)
	}
	if grown := f.grownInputs(); len(grown) > 0 {
		s.Notef("warning: the inputs %q have more partitions than the application has tasks. If they have grown, a reset "+
			"alone gives wrong results: the old and the new records of a key reach different tasks. The program needs a "+
			"repartition before its state, or stream.Tasks(%d) if it runs with stream.AllowGrowth", grown, f.taskCount())
	}
	if err == nil && c.Yes {
		err = execute(ctx, s, items)
	}
	t := cli.NewTable("kind", "name", "plan", "deleted", "reason")
	for _, it := range items {
		t.Add(it.kind, it.name, it.plan, it.deleted, cli.NilIfEmpty(it.reason))
	}
	printErr := s.PrintTable(t)
	if err == nil {
		if !c.Yes {
			s.Notef("nothing was deleted: add --yes to reset the application")
		}
		s.Notef("after a reset, the application reads its inputs from the start, and writes " +
			"all outputs and dead letters again. Their old records stay")
		if !f.topicIDs {
			s.Notef("these brokers have no topic ids, so also delete the directories of stream.OnDisk")
		}
	}
	return cmp.Or(err, printErr)
}

// execute deletes in the order of the plan, and stops at the first failure.
func execute(ctx context.Context, s *cli.Session, items []item) error {
	for i := range items {
		it := &items[i]
		if it.plan != toDelete {
			continue
		}
		var err error
		if it.kind == group {
			_, err = s.Admin.DeleteGroups(ctx, it.name)
		} else {
			_, err = s.Admin.DeleteTopics(ctx, it.name)
		}
		if err != nil && !errors.Is(err, errcode.GroupIdNotFound) && !errors.Is(err, errcode.UnknownTopicOrPartition) {
			return fmt.Errorf("%w\nottla: the reset is not complete: repeat the command before you start the application", err)
		}
		it.deleted = true
	}
	return nil
}
