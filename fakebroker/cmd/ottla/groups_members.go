package main

import "context"

// groupsMembersCmd prints a row for each member.
type groupsMembersCmd struct {
	Connection
	OutputFlag
	groupNames
}

// Run prints the members by group and client.
func (c *groupsMembersCmd) Run(ctx context.Context, io Streams) error {
	return c.WithSession(ctx, io, func(s *Session) error {
		groups, err := describeGroups(ctx, s, c.Groups)
		t := NewTable("group", "client_id", "host", "instance_id", "member_id", "epoch", "topics", "assigned", "target")
		for _, g := range groups {
			for _, m := range g.Members {
				topics := m.Topics
				if m.Pattern != "" {
					topics = append(topics[:len(topics):len(topics)], "/"+m.Pattern+"/")
				}
				var target any // only a consumer group has one that may differ
				if m.Target != nil {
					target = Assignment(m.Target)
				}
				t.Add(g.ID, m.ClientID, m.Host, NilIfEmpty(m.InstanceID), m.ID, NilIfNegative(m.Epoch), topics, Assignment(m.Assigned), target)
			}
		}
		return WorkOrPrintError(t.Print(io.Out, c.Output), err)
	})
}
