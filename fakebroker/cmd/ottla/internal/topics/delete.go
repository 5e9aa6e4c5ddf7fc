package topics

import (
	"cmp"
	"context"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
)

// deleteCmd deletes topics, after it has shown how much they hold.
type deleteCmd struct {
	cli.Connection
	cli.OutputFlag
	Topics []string `arg:"" name:"topic" help:"Topic names."`
	Yes    bool     `short:"y" aliases:"execute" help:"Delete them. Without this flag, the command only shows them."`
}

// Run prints the size of the topics, and deletes them with --yes. An unknown topic is an error, but the others are
// still deleted.
func (c *deleteCmd) Run(ctx context.Context, io cli.Streams) error {
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		topics, err := s.Topics(ctx, c.Topics...)
		failed := []error{err}
		var partitions []admin.TopicPartition
		var names []string
		for _, t := range topics {
			if t.Err == nil {
				names = append(names, t.Name)
			}
			for _, p := range t.Partitions {
				partitions = append(partitions, admin.TopicPartition{Topic: t.Name, Partition: p.ID})
			}
		}
		counted := make(chan map[string]int64, 1)
		go func() { counted <- countOffsets(ctx, s, partitions) }()
		s.WarnOf(ctx, io, loss.Change{Deletes: names})
		count := <-counted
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
			if topic.Err == nil {
				t.Add(topic.Name, len(topic.Partitions), count[topic.Name], deleted[topic.Name])
			}
		}
		err = t.Print(io.Out, c.Output)
		if !c.Yes && len(names) > 0 {
			io.Notef("nothing was deleted: add --yes to delete these topics with all their records")
		}
		return cmp.Or(cli.JoinErrors(failed), err)
	})
}

// countOffsets returns how many offsets each topic has in these partitions.
func countOffsets(ctx context.Context, s *cli.Session, partitions []admin.TopicPartition) map[string]int64 {
	starts, ends, _ := s.StartsAndEnds(ctx, admin.Latest, partitions) // a partition without a leader can be deleted, too
	count := map[string]int64{}
	for i := range ends {
		if ends[i].Err == nil && starts[i].Err == nil {
			count[ends[i].Topic] += ends[i].Offset - starts[i].Offset
		}
	}
	return count
}
