package consumer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/groupmember"
)

// Group names the group (group.id). With Topics the consumer is a member of the group and gets its share of the
// partitions. With Assign it reads the partitions that you name, and keeps their offsets in the group.
func Group(id string) Option { return func(c *Config) { c.Group.ID, c.groupSet = id, true } }

// InstanceID makes the member static (group.instance.id). A process that restarts within SessionTimeout gets its
// partitions back without a rebalance. Each process needs an ID of its own. With the consumer protocol that needs a
// Close: after a crash, the process waits until the old session has expired, and joins as a new member.
// [RemoveFormerMembers] avoids that.
//
// That wait ends with ErrFenced after twice SessionTimeout, and at least 60 s. If the brokers give members a longer
// session, set SessionTimeout to that length.
func InstanceID(id string) Option { return func(c *Config) { c.Group.InstanceID = id } }

// RemoveFormerMembers lets a process that restarts after a crash read again within seconds. Without it, the group keeps
// the partitions for the dead process until SessionTimeout (45 s) has passed.
//
// Give each process a client.ClientID that stays the same after a restart, such as the name of its pod. New refuses the
// default client id. When it first joins, the consumer removes the members that an earlier process with that id has
// left in its group, and in the group of its retry topics.
//
// It removes no member of its own process, and no static member that may have closed in order. If the members with the
// client id come from several hosts, it removes none, and logs a warning. It also warns and joins as usual if the
// broker refuses, or takes more than 5 s. In the second case it keeps trying, until SessionTimeout has passed. It needs
// Apache Kafka 2.4, and no further ACL.
//
// If two running processes share a client id, the newer one may remove the members of the older once, and those join
// again. No record is lost, and transactions stay exact. But Run and the other ways to read may then repeat calls, and
// for a moment both processes may handle the same records. If they also share an InstanceID, the older one ends with
// ErrFenced.
func RemoveFormerMembers() Option { return func(c *Config) { c.Group.RemoveFormerMembers = true } }

// GroupProtocol sets group.protocol: classic, consumer or auto.
func GroupProtocol(name string) Option { return func(c *Config) { c.Group.Protocol = name } }

// Assignors sets partition.assignment.strategy: range, roundrobin, sticky, cooperative-sticky, the preferred one first.
func Assignors(names ...string) Option { return func(c *Config) { c.Group.Assignors = names } }

// SessionTimeout sets how long a member may be silent before the group drops it (session.timeout.ms).
func SessionTimeout(d time.Duration) Option { return func(c *Config) { c.Group.SessionTimeout = d } }

// HeartbeatInterval sets how often a member reports to the group that it is alive (heartbeat.interval.ms). Use less
// than a third of SessionTimeout. It counts only with the classic protocol, and turns the extra heartbeats off; see
// [GroupConfig].
func HeartbeatInterval(d time.Duration) Option {
	return func(c *Config) { c.Group.HeartbeatInterval, c.heartbeatSet = d, true }
}

// MaxPollInterval sets how long the application may take for the records that it has (max.poll.interval.ms).
// StallPolicy sets what happens then. If you raise it, a record is not reported as slow until it has taken that long.
func MaxPollInterval(d time.Duration) Option {
	return func(c *Config) { c.Group.MaxPollInterval = d }
}

// StallPolicy sets what happens when the application takes longer than MaxPollInterval.
func StallPolicy(a StallAction) Option { return func(c *Config) { c.Group.StallPolicy = a } }

// OnStall sets a function that is called when a record takes longer than MaxPollInterval. It must not block.
func OnStall(f func(Stall)) Option { return func(c *Config) { c.Group.OnStall = f } }

// DrainTimeout sets how long records in progress may take when a partition must be given up. After that, another member
// processes them again. The default is nine tenths of MaxPollInterval. But by default, Run does not wait for the whole
// backlog of a key that fails, or has over a fifth of the records: it starts further calls for 5 to 20 s.
func DrainTimeout(d time.Duration) Option { return func(c *Config) { c.Group.DrainTimeout = d } }

// AutoCommit sets how often the consumer commits processed records (auto.commit.interval.ms, 5 s). Automatic commits
// are on by default; ManualCommit turns them off.
func AutoCommit(every time.Duration) Option {
	return func(c *Config) { c.Group.AutoCommit, c.Group.AutoCommitInterval = true, every }
}

// ManualCommit switches automatic commits off (enable.auto.commit=false). Only Commit, CommitAsync, CommitOffsets and
// CommitRecords commit progress. The consumer still commits the unchanged offsets of quiet partitions again, so that
// they do not expire, and a member commits a start at Latest or at a time.
func ManualCommit() Option { return func(c *Config) { c.Group.AutoCommit = false } }

// OnAssigned sets a function that is called with new partitions, before the consumer reads them. It may call Seek.
// OnAssigned, OnRevoked and OnLost are for members of a group.
func OnAssigned(f func(ctx context.Context, parts []TopicPartition)) Option {
	return func(c *Config) { c.Group.OnAssigned = f }
}

// OnRevoked sets a function that is called before partitions are given up, when their records are finished. It may call
// Commit.
func OnRevoked(f func(ctx context.Context, parts []TopicPartition)) Option {
	return func(c *Config) { c.Group.OnRevoked = f }
}

// OnLost sets a function that is called after partitions were lost. Their offsets cannot be committed any more.
func OnLost(f func(ctx context.Context, parts []TopicPartition, cause error)) Option {
	return func(c *Config) { c.Group.OnLost = f }
}

// assignorNamed returns Kafka's assignor of that name, or nil.
func assignorNamed(name string) groupmember.Assignor {
	switch name {
	case "range":
		return groupmember.Range()
	case "roundrobin":
		return groupmember.RoundRobin()
	case "sticky":
		return groupmember.Sticky()
	case "cooperative-sticky":
		return groupmember.CooperativeSticky()
	}
	return nil
}

// member returns the configuration for package groupmember.
func (c *Config) member() groupmember.Config {
	g, m := &c.Group, groupmember.DefaultConfig()
	m.GroupID = g.ID
	if c.Pattern == "" { // with both, the group gets the names that match
		m.Topics = c.Topics
	}
	m.Pattern = c.Pattern
	m.InstanceID = g.InstanceID
	m.RemoveFormerMembers = g.RemoveFormerMembers
	m.RemoteAssignor = g.RemoteAssignor
	m.SessionTimeout = g.SessionTimeout
	m.HeartbeatInterval = g.HeartbeatInterval
	if c.heartbeatSet {
		groupmember.HeartbeatInterval(g.HeartbeatInterval)(&m)
	}
	m.RebalanceTimeout = g.MaxPollInterval
	m.DiscoverEvery = c.DiscoverEvery
	m.ExcludeInternal = c.ExcludeInternal
	m.Rack = c.Rack
	m.Protocol = groupmember.GroupProtocol(g.Protocol)
	if list := g.assignors(); len(list) > 0 {
		groupmember.Assignors(list...)(&m)
	}
	return m
}

func (g *GroupConfig) assignors() []groupmember.Assignor {
	list := append([]groupmember.Assignor(nil), g.CustomAssignors...)
	for _, name := range g.Assignors {
		list = append(list, assignorNamed(name))
	}
	return list
}
