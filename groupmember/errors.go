package groupmember

import (
	"errors"

	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
)

// The errors of calls, and the causes (context.Cause) with which the contexts of partitions and members end.
var (
	// ErrRevoked: a rebalance takes the partition back. The member holds it until the work on it has stopped.
	ErrRevoked = errors.New("partition revoked by a rebalance")
	// ErrLost: the partition is gone without having been given up, because the session timed out or the group dropped the
	// member. Another member may hold it.
	ErrLost = machine.ErrLost
	// ErrFenced: another process uses this member's group.instance.id. The member has ended.
	ErrFenced = machine.ErrFenced
	// ErrClosed: the member was closed.
	ErrClosed = machine.ErrClosed
	// ErrNotOwned: this member does not hold the partition, so it cannot commit for it.
	ErrNotOwned = errors.New("partition is not held by this member")
	// ErrStalled: the member has left the group after a call of Stall. It matches ErrLost too.
	ErrStalled = machine.ErrStalled
)
