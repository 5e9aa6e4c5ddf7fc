// Package seam is the internal API of package groupmember for other packages of this module. Applications do not use
// it.
package seam

import (
	"context"

	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/groupmember/internal/assignor"
	"github.com/ottla-kafka/ottla/groupmember/internal/hooks"
	"github.com/ottla-kafka/ottla/groupmember/machine"
)

// Owned marks a member as owned by a consumer. The client then closes only the consumer, which closes the member.
func Owned(c *groupmember.Config) { hooks.Owned(c) }

// AwaitCommits waits until the commits that the member of g has queued have their outcomes. It fails only if ctx ends.
func AwaitCommits(ctx context.Context, g groupmember.Generation) error {
	m := hooks.MemberOf(g).(*groupmember.Member)
	if m == nil {
		return nil
	}
	return m.Commit(ctx, nil) // commits finish in order, and an empty one sends nothing
}

// Kafka's assignors, as package machine takes them.
var (
	Range             machine.Assignor = assignor.Range{}
	RoundRobin        machine.Assignor = assignor.RoundRobin{}
	Sticky            machine.Assignor = assignor.Sticky{}
	CooperativeSticky machine.Assignor = assignor.CooperativeSticky{}
)
