package groupmember

import (
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember/internal/hooks"
)

// Config is the configuration of a member. DefaultConfig has the defaults of Apache Kafka 4.x. Options change it. The comment
// of each field names the key of Kafka's Java consumer.
type Config struct {
	// GroupID names the group (group.id). Required.
	GroupID string
	// InstanceID makes the member static (group.instance.id, brokers from 2.3 on). If it returns within SessionTimeout, it gets
	// the same partitions back without a rebalance, except after a crash with ProtocolConsumer.
	InstanceID string
	// RemoveFormerMembers removes the members that a crashed process with the same client id has left in the group; see
	// [RemoveFormerMembers].
	RemoveFormerMembers bool
	// Topics are the topics to subscribe to. Topics or Pattern is required.
	Topics []string
	// Pattern subscribes to all topics whose whole name matches this RE2 expression.
	Pattern string
	// DiscoverEvery is how often the client looks for new topics that match Pattern (10 s). Kafka's own client does so every 5
	// minutes. With ProtocolConsumer the broker looks.
	DiscoverEvery time.Duration
	// ExcludeInternal keeps internal topics out of Pattern (exclude.internal.topics, true).
	ExcludeInternal bool

	// Protocol is the rebalance protocol (group.protocol). The default is ProtocolAuto; Kafka's is classic.
	Protocol GroupProtocol
	// Assignors distribute the partitions with ProtocolClassic, the preferred one first (partition.assignment.strategy: Range,
	// CooperativeSticky). All members of a group need one in common.
	Assignors []Assignor
	// RemoteAssignor is the broker's assignor with ProtocolConsumer (group.remote.assignor): "uniform" or "range". Empty leaves
	// the choice to the broker.
	RemoteAssignor string

	// SessionTimeout is how long a member may send no heartbeat before the group drops it (session.timeout.ms, 45 s).
	// With ProtocolConsumer the broker has its own, group.consumer.session.timeout.ms (45 s), which should not be
	// shorter.
	SessionTimeout time.Duration
	// HeartbeatInterval is the time between heartbeats (heartbeat.interval.ms). With ProtocolConsumer the broker sets it.
	// The default of 3 s and the broker's value are upper limits: to learn of a rebalance soon, a member sends one
	// heartbeat a second, and five after a change. At rest it sends at most five in each interval.
	HeartbeatInterval time.Duration
	// RebalanceTimeout is how long a member may take to give up partitions (max.poll.interval.ms, 5 minutes).
	RebalanceTimeout time.Duration
	// Rack is where this member runs, for assignors that look at racks (client.rack). Empty means that of the client.
	Rack string

	// Listener has callbacks for the partitions of the member. It may be nil.
	Listener RebalanceListener
	// OnEnd is called once, when the member has ended: with nil after Close, otherwise with the error. The goroutine that calls
	// Listener calls it last.
	OnEnd func(error)

	assignorsSet bool
	heartbeatSet bool     // by the option or the property, perhaps to the default
	owned        bool     // a consumer owns the member and closes it; see seam.Owned
	problems     []error  // errors of options, for Validate
	warnings     []string // about properties that are ignored
}

// DefaultConfig returns the defaults of Apache Kafka 4.x, except for Protocol and DiscoverEvery.
func DefaultConfig() Config {
	return Config{
		Protocol:          ProtocolAuto,
		Assignors:         []Assignor{Range(), CooperativeSticky()},
		DiscoverEvery:     10 * time.Second,
		ExcludeInternal:   true,
		SessionTimeout:    45 * time.Second,
		HeartbeatInterval: 3 * time.Second,
		RebalanceTimeout:  5 * time.Minute,
	}
}

func init() {
	hooks.Owned = func(c any) { c.(*Config).owned = true }
	hooks.CommitterOf = func(g any) *any { return &g.(*Generation).committer }
	hooks.CommitWatched = func(m, offsets any, done func(bool, error)) {
		m.(*Member).commitAsync(offsets.(map[TopicPartition]Offset), done)
	}
	hooks.OwnProcess = func(cl any) { separate(cl.(*client.Client)) }
	hooks.ListenerOf = func(m any) any { return m.(*Member).cfg.Listener }
}
