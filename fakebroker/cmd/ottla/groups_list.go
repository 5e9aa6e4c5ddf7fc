package main

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/admin"
)

// groupsListCmd prints a row for each group.
type groupsListCmd struct {
	Connection
	OutputFlag
	State    []string `placeholder:"STATE" help:"Show only groups in one of these states, such as Stable or Empty."`
	Type     []string `placeholder:"TYPE" help:"Show only groups of these types: Classic, Consumer, Share, Streams."`
	Protocol []string `placeholder:"NAME" help:"Show only groups of these protocol types, such as consumer or connect."`
}

// What Apache Kafka calls states and types of groups. Brokers leave out what they do not know, so a misspelt one would find
// nothing.
var (
	States     = []string{"PreparingRebalance", "CompletingRebalance", "Stable", "Dead", "Empty", "Assigning", "Reconciling", "NotReady"}
	groupTypes = []string{"Classic", "Consumer", "Share", "Streams"}
)

// Run lists groups by name.
func (c *groupsListCmd) Run(ctx context.Context, io Streams) error {
	filter := admin.GroupFilter{Protocols: c.Protocol}
	for _, s := range c.State {
		state, err := OneOf("--state", s, States)
		if err != nil {
			return UsageError(fmt.Errorf("groups list: %w", err))
		}
		filter.States = append(filter.States, admin.GroupState(state))
	}
	for _, t := range c.Type {
		kind, err := OneOf("--type", t, groupTypes)
		if err != nil {
			return UsageError(fmt.Errorf("groups list: %w", err))
		}
		filter.Types = append(filter.Types, admin.GroupType(kind))
	}
	return c.WithSession(ctx, io, func(s *Session) error {
		groups, err := s.Admin.ListGroups(ctx, filter)
		t := NewTable("group", "type", "protocol", "state", "coordinator")
		for _, g := range groups {
			t.Add(g.ID, NilIfEmpty(g.Type), NilIfEmpty(g.ProtocolType), NilIfEmpty(g.State), g.Coordinator)
		}
		return WorkOrPrintError(t.Print(io.Out, c.Output), err)
	})
}
