package topics

import (
	"context"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// listCmd prints a row for each topic.
type listCmd struct {
	cli.TableCmd
	ExcludeInternal bool `help:"Skip internal topics, such as __consumer_offsets."`
}

// RunConnected lists topics by name.
func (c *listCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	topics, err := s.Admin.ListTopics(ctx)
	t := cli.NewTable("name", "partitions", "replicas", "internal")
	for _, topic := range topics {
		if !topic.Internal || !c.ExcludeInternal {
			t.Add(topic.Name, len(topic.Partitions), topic.Replicas(), topic.Internal)
		}
	}
	return s.Show(t, err)
}
