package groupmember

import (
	"sync/atomic"

	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
)

// State is what a member is doing, in one word for logs and status pages: Stable, Unknown, FindingCoordinator, Joining,
// Syncing, Revoking, Reconciling, Stalled, Leaving or Ended.
type State string

// StateStable is the state of a member that has its assignment.
const StateStable State = "Stable"

// GroupProtocol is the rebalance protocol of a consumer group (group.protocol).
type GroupProtocol string

const (
	// ProtocolAuto uses ProtocolConsumer when the cluster supports it, else ProtocolClassic. With Assignors it is always
	// ProtocolClassic.
	ProtocolAuto GroupProtocol = "auto"
	// ProtocolClassic lets one member of the group assign the partitions.
	ProtocolClassic GroupProtocol = "classic"
	// ProtocolConsumer lets the broker assign the partitions (KIP-848, Apache Kafka 4.0 and later). Rebalances are
	// faster and do not interrupt the partitions that a member keeps.
	ProtocolConsumer GroupProtocol = "consumer"
)

// machine converts p for package machine.
func (p GroupProtocol) machine() machine.Protocol {
	switch p {
	case ProtocolClassic:
		return machine.Classic
	case ProtocolConsumer:
		return machine.Consumer
	}
	return machine.Auto
}

// Generation identifies one membership in a group. Commits name it, so that the coordinator can refuse a member that the group
// has dropped.
type Generation struct {
	ID         int32         // generation (classic) or member epoch (consumer); -1 when not a member
	MemberID   string        // empty while there is none
	InstanceID string        // group.instance.id
	Protocol   GroupProtocol // the one in use

	lost      *atomic.Bool // see Member.loss
	committer any          // see seam.AwaitCommits; nil if the program has made the value
}

// Lost reports whether the member has lost partitions since it had this generation. Their records are read again, so offsets from before
// must not be committed. The coordinator cannot always tell: with KIP-848 the member comes back under the same id.
func (g Generation) Lost() bool { return g.lost != nil && g.lost.Load() }

// generationOf converts g to the public type. m.mu is held.
func (m *Member) generationOf(g machine.Generation) Generation {
	return Generation{ID: g.ID, MemberID: g.MemberID, InstanceID: g.InstanceID, Protocol: GroupProtocol(g.Protocol.String()),
		lost: m.loss, committer: m}
}

// GroupError ends a member: the group has refused it, and a retry cannot help.
type GroupError struct {
	Group string
	Op    string // Kafka's name of the request
	Text  string // the broker's error message; may be empty
	Hint  string // what to do
	Err   error  // an errcode.Code, or an error of the connection
}

// Error names the group, the request, the cause and what to do.
func (e *GroupError) Error() string { return (*machine.GroupError)(e).Error() }

// Unwrap returns the cause.
func (e *GroupError) Unwrap() error { return e.Err }

// publicError converts a *machine.GroupError to a *GroupError, and returns other errors unchanged.
func publicError(err error) error {
	if e, ok := err.(*machine.GroupError); ok {
		return (*GroupError)(e)
	}
	return err
}
