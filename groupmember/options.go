package groupmember

import "time"

// Option changes a Config. A later option wins over an earlier one.
type Option func(*Config)

// Group sets the name of the group (group.id).
func Group(id string) Option { return func(c *Config) { c.GroupID = id } }

// InstanceID makes the member static (group.instance.id). If it returns within SessionTimeout, it gets the same partitions back
// without a rebalance. With ProtocolConsumer that needs a Close: after a crash, the member waits until its old session has
// expired, and joins as a new one. [RemoveFormerMembers] ends that wait.
func InstanceID(id string) Option { return func(c *Config) { c.InstanceID = id } }

// RemoveFormerMembers lets a process that restarts after a crash get partitions at once, and not after SessionTimeout.
// When it first joins, the member removes the members that an earlier process with the same client id has left in the
// group. So give each process a client.ClientID that stays the same after a restart, such as the name of its pod. Join
// and Start refuse the default client id.
//
// It removes no member of its own process, and no static member that may have closed in order. If the members with the
// client id come from several hosts, it removes none, and logs a warning. It also warns and joins as usual if the
// broker refuses, or takes more than 5 s. In the second case it keeps trying, until SessionTimeout has passed. It needs
// Apache Kafka 2.4, and no further ACL.
//
// If two running processes share a client id, the newer one may remove the members of the older, once for each client
// and group. Those lose their partitions and join again. Until they notice, both processes work on these partitions.
func RemoveFormerMembers() Option { return func(c *Config) { c.RemoveFormerMembers = true } }

// Topics subscribes to topics.
func Topics(names ...string) Option {
	return func(c *Config) { c.Topics = append(c.Topics, names...) }
}

// Pattern subscribes to all topics whose whole name matches an RE2 expression.
func Pattern(re2 string) Option { return func(c *Config) { c.Pattern = re2 } }

// Protocol chooses the rebalance protocol (group.protocol).
func Protocol(p GroupProtocol) Option { return func(c *Config) { c.Protocol = p } }

// Assignors sets how partitions are distributed (partition.assignment.strategy), the preferred one first. All members need one
// in common. With Assignors, ProtocolAuto means ProtocolClassic.
func Assignors(list ...Assignor) Option {
	return func(c *Config) { c.Assignors, c.assignorsSet = list, true }
}

// RemoteAssignor names the broker's assignor, for ProtocolConsumer (group.remote.assignor): "uniform" or "range".
func RemoteAssignor(name string) Option { return func(c *Config) { c.RemoteAssignor = name } }

// SessionTimeout sets how long a member may send no heartbeat before the group drops it (session.timeout.ms, 45 s). With
// the consumer protocol (KIP-848), the broker's group.consumer.session.timeout.ms applies instead.
func SessionTimeout(d time.Duration) Option { return func(c *Config) { c.SessionTimeout = d } }

// HeartbeatInterval sets the time between heartbeats of the classic protocol (heartbeat.interval.ms). The member then
// sends no extra ones; see [Config].
func HeartbeatInterval(d time.Duration) Option {
	return func(c *Config) { c.HeartbeatInterval, c.heartbeatSet = d, true }
}

// RebalanceTimeout sets how long giving up partitions may take (max.poll.interval.ms, 5 minutes).
func RebalanceTimeout(d time.Duration) Option { return func(c *Config) { c.RebalanceTimeout = d } }

// Rack says where the member runs (client.rack).
func Rack(rack string) Option { return func(c *Config) { c.Rack = rack } }

// Listener sets callbacks for the partitions of the member.
func Listener(l RebalanceListener) Option { return func(c *Config) { c.Listener = l } }
