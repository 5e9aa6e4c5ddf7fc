package main

import "context"

// topicsListCmd prints a row for each topic.
type topicsListCmd struct {
	connection
	output
	ExcludeInternal bool `help:"Skip topics that Kafka made for itself, such as __consumer_offsets."`
}

// Run lists topics by name.
func (c *topicsListCmd) Run(ctx context.Context, io streams) error {
	return c.on(ctx, io, func(s *session) error {
		topics, err := s.adm.ListTopics(ctx)
		t := newTable("name", "partitions", "replicas", "internal")
		for _, topic := range topics {
			if !topic.Internal || !c.ExcludeInternal {
				t.add(topic.Name, len(topic.Partitions), topic.Replicas(), topic.Internal)
			}
		}
		return printed(t.print(io.out, c.Output), err)
	})
}
