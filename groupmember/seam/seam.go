// Package seam is the internal API of package groupmember for other packages of this module. Applications do not use
// it.
package seam

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/groupmember/internal/hooks"
)

// Owned marks a member as owned by a consumer. The client then closes only the consumer, which closes the member.
func Owned(c *groupmember.Config) { hooks.Owned(c) }

// OwnProcess makes a client count as a process of its own for RemoveFormerMembers. It is for tests that simulate
// several processes in one. Call it before the client has a member.
func OwnProcess(cl *client.Client) { hooks.OwnProcess(cl) }

// CommitWatched is Member.CommitAsync, and reports whether a request of the commit was sent more than once.
func CommitWatched(m *groupmember.Member, offsets map[groupmember.TopicPartition]groupmember.Offset, done func(resent bool, err error)) {
	hooks.CommitWatched(m, offsets, done)
}

// committer is a groupmember.Member, or what stands in for one. Its commits finish in order, and an empty one sends nothing.
type committer interface {
	Commit(context.Context, map[groupmember.TopicPartition]groupmember.Offset) error
}

var _ committer = (*groupmember.Member)(nil)

// Unjoined returns the generation of a consumer that commits through c, without joining its group. c must be a pointer,
// so that generations can be compared.
func Unjoined(c committer) groupmember.Generation {
	g := groupmember.Generation{ID: -1}
	*hooks.CommitterOf(&g) = c
	return g
}

// AwaitCommits waits until the commits that the consumer of g has queued have their outcomes, or until ctx ends.
func AwaitCommits(ctx context.Context, g groupmember.Generation) {
	if c, ok := (*hooks.CommitterOf(&g)).(committer); ok {
		_ = c.Commit(ctx, nil) // it fails only with ctx
	}
}

// OffsetKeeper is the listener of a consumer's member, or what stands in for that member. SendingOffsets finds it
// by a type assertion, so each implementation has to check at compile time that it is one.
type OffsetKeeper interface {
	SendingOffsets(string, map[groupmember.TopicPartition]groupmember.Offset) func()
}

// SendingOffsets tells the consumer of g that a transaction is about to send offsets. It precedes AwaitCommits. Call the
// result, which takes no lock, if the transaction commits: the consumer then restores the offsets when a late commit of
// its own undoes them.
func SendingOffsets(g groupmember.Generation, group string,
	offsets map[groupmember.TopicPartition]groupmember.Offset) (committed func()) {
	owner := *hooks.CommitterOf(&g)
	if m, ok := owner.(*groupmember.Member); ok {
		owner = hooks.ListenerOf(m)
	}
	if k, ok := owner.(OffsetKeeper); ok {
		return k.SendingOffsets(group, offsets)
	}
	return func() {}
}
