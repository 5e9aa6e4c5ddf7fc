package topics

import (
	"context"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
)

// deleteCmd deletes topics, after it has shown how much they hold.
type deleteCmd struct {
	cli.TableCmd
	Topics []string `arg:"" name:"topic" help:"Topic names."`
	Yes    bool     `short:"y" aliases:"execute" help:"Delete them. Without this flag, the command only shows them."`
}

// RunConnected prints the size of the topics, and deletes them with --yes. An unknown topic is an error, but the others
// are still deleted.
func (c *deleteCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	topics, err := s.Topics(ctx, c.Topics...)
	failed := []error{err}
	topics = slices.DeleteFunc(topics, func(t admin.Topic) bool { return t.Err != nil })
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	var warning sync.WaitGroup
	warning.Go(func() { s.WarnOf(ctx, loss.Change{Deletes: names}) })
	// A partition without a leader can be deleted, too.
	ranges, uncounted := facts.Ranges(ctx, s.Admin.SkipOffline(), admin.Latest, facts.Partitions(topics...))
	warning.Wait()
	if uncounted != nil {
		s.Notef("warning: some records cannot be counted: %s", cli.ErrorText(uncounted, nil))
	}
	byTopic := map[string][]facts.Range{}
	for _, r := range ranges {
		byTopic[r.Topic] = append(byTopic[r.Topic], r)
	}

	t := cli.NewTable("name", "partitions", "offsets", "deleted")
	deleted := map[string]bool{}
	if c.Yes && len(names) > 0 {
		rows, _ := s.Admin.DeleteTopics(ctx, names...) // each row has its own error
		for _, r := range rows {
			deleted[r.Name] = r.Err == nil
			failed = append(failed, r.Err)
		}
	}
	for _, topic := range topics {
		offsets := cli.CountCell(facts.Total(byTopic[topic.Name]))
		t.Add(topic.Name, len(topic.Partitions), offsets, deleted[topic.Name])
	}
	err = s.Show(t, cli.JoinErrors(failed))
	if !c.Yes && len(names) > 0 {
		s.Notef("nothing was deleted: add --yes to delete these topics with all their records")
	}
	return err
}
