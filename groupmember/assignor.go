package groupmember

import (
	"github.com/ottla-kafka/ottla/groupmember/internal/assignor"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
)

// Assignor distributes the partitions of topics over the members of a group. Only ProtocolClassic uses it: one member, the
// leader, calls Assign, and the others get the result. Use Range, RoundRobin, Sticky or CooperativeSticky, or write your own.
//
// An Assignor must be deterministic and safe for concurrent use. Assign must be quick, because the leader sends no heartbeat
// while it runs. It must not call the member.
type Assignor interface {
	// Name is the name by which all members know the assignor, such as "range".
	Name() string
	// Cooperative reports whether a partition moves in two rebalances (KIP-429): one member gives it up in the first, another
	// gets it in the second. Members then continue to work on the partitions that they keep. All assignors of a member must be
	// cooperative for that.
	Cooperative() bool
	// UserData returns data to send along when this member joins, or nil. It gets the last assignment and its generation, which
	// is -1 before the first.
	UserData(last []TopicPartition, generation int32) []byte
	// Assign returns the partitions of each member, by member id. A member that is left out gets none. topics are all existing
	// topics that a member subscribes to, sorted by name. members are sorted by id. After an error the group tries again.
	Assign(topics []TopicRacks, members []Subscription) (map[string][]TopicPartition, error)
}

// TopicRacks describes a topic to an Assignor. Racks[p] lists the racks of the replicas of partition p, with an empty string
// for a broker without a rack.
type TopicRacks struct {
	Name  string
	Racks [][]string
}

// Subscription describes a member to an Assignor.
type Subscription struct {
	MemberID   string
	InstanceID string // group.instance.id, empty for a dynamic member
	Topics     []string
	Owned      []TopicPartition // its partitions when it joined; only set by cooperative members
	Generation int32            // the generation in which it got Owned, -1 when unknown
	Rack       string           // client.rack, empty for none
	UserData   []byte           // what its Assignor's UserData returned
}

// Range gives each member neighbouring partitions of each topic. If topics have equal numbers of partitions, one member gets
// partition 0 of all of them. It prefers partitions with a replica in the member's rack (KIP-881).
func Range() Assignor { return builtinAssignor{assignor.Range{}} }

// RoundRobin gives the partitions of all topics to the members in turn.
func RoundRobin() Assignor { return builtinAssignor{assignor.RoundRobin{}} }

// Sticky balances the group and moves as few partitions as possible (KIP-54). All members stop their work during a rebalance.
func Sticky() Assignor { return builtinAssignor{assignor.Sticky{}} }

// CooperativeSticky is Sticky, but members continue to work on the partitions that they keep (KIP-429).
func CooperativeSticky() Assignor { return builtinAssignor{assignor.CooperativeSticky{}} }

// builtinAssignor adapts one of Kafka's built-in assignors to Assignor.
type builtinAssignor struct{ machine.Assignor }

func (a builtinAssignor) Assign(topics []TopicRacks, members []Subscription) (map[string][]TopicPartition, error) {
	ts, ms := make([]machine.TopicRacks, len(topics)), make([]machine.Subscription, len(members))
	for i, t := range topics {
		ts[i] = machine.TopicRacks(t)
	}
	for i, m := range members {
		ms[i] = machine.Subscription(m)
	}
	return a.Assignor.Assign(ts, ms)
}

// machineAssignor adapts an Assignor to machine.Assignor.
type machineAssignor struct{ Assignor }

func (a machineAssignor) Assign(topics []machine.TopicRacks, members []machine.Subscription) (map[string][]TopicPartition, error) {
	ts, ms := make([]TopicRacks, len(topics)), make([]Subscription, len(members))
	for i, t := range topics {
		ts[i] = TopicRacks(t)
	}
	for i, m := range members {
		ms[i] = Subscription(m)
	}
	return a.Assignor.Assign(ts, ms)
}

// assignors converts the configured assignors for package machine.
func assignors(list []Assignor) []machine.Assignor {
	out := make([]machine.Assignor, len(list))
	for i, a := range list {
		out[i] = machineAssignor{a}
	}
	return out
}
