package consumer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/groupmember"
)

// Group names the group (group.id). With [Topics] the consumer is a member of the group and gets its share of the
// partitions. With [Assign] it reads the partitions that you name, and stores their offsets in the group.
func Group(id string) Option { return func(c *Config) { c.Group.ID, c.groupSet = id, true } }

// InstanceID makes the member static (group.instance.id). A process that restarts within [SessionTimeout] gets its
// partitions back without a rebalance. Each process needs its own ID.
//
// With the consumer protocol (KIP-848), this works only if the process has called [Consumer.Close]. After a crash, the
// restarted process waits until the old session has expired, and then joins as a new member. [RemoveFormerMembers]
// avoids that wait. Without that option, the process waits for at most twice SessionTimeout or 60 s, whichever is
// longer. If the old session still exists then, the consumer fails with [ErrFenced]. So if the brokers' session timeout
// is longer than SessionTimeout, raise SessionTimeout to match it.
func InstanceID(id string) Option { return func(c *Config) { c.Group.InstanceID = id } }

// RemoveFormerMembers lets a process that restarts after a crash resume reading within seconds. Without it, the group
// reserves the partitions for the dead process until the session timeout (45 s) has passed.
//
// Give each process a [client.ClientID] that stays the same after a restart, such as the name of its pod. New rejects
// the default client id. When the consumer first joins its group, it removes the members that an earlier process with
// the same client id has left behind. It also removes such members from the group that reads its retry topics.
//
// The consumer never removes a member of its own process, or a static member that may have shut down cleanly. If the
// members with that client id come from several hosts, it removes none of them, and logs a warning. If the broker
// rejects the removal or takes more than 5 s, the consumer also logs a warning, and joins as usual. After a timeout or
// another temporary failure, it keeps trying in the background for up to [SessionTimeout]. The option needs Apache
// Kafka 2.4 or later, and no additional ACL.
//
// If two running processes share a client id, the newer one may remove the older one's members when it first joins.
// Those members then rejoin. No record is lost, and transactions still take effect exactly once. But [Consumer.Run] and
// the other read methods may then deliver records again, and for a moment both processes may handle the same records.
// If the processes also share an [InstanceID], the older process fails with [ErrFenced].
func RemoveFormerMembers() Option { return func(c *Config) { c.Group.RemoveFormerMembers = true } }

// GroupProtocol sets group.protocol: classic, consumer or auto.
func GroupProtocol(name string) Option { return func(c *Config) { c.Group.Protocol = name } }

// Assignors sets the assignors in order of preference (partition.assignment.strategy). The names are range, roundrobin,
// sticky and cooperative-sticky.
func Assignors(names ...string) Option { return func(c *Config) { c.Group.Assignors = names } }

// SessionTimeout sets how long a member may be silent before the group drops it (session.timeout.ms). With the consumer
// protocol (KIP-848), which is the default if the cluster supports it, the broker's group.consumer.session.timeout.ms
// applies instead.
func SessionTimeout(d time.Duration) Option { return func(c *Config) { c.Group.SessionTimeout = d } }

// HeartbeatInterval sets how often a member reports to the group that it is alive (heartbeat.interval.ms). Use less
// than a third of [SessionTimeout]. It applies only to the classic protocol. Setting it also turns off the extra
// heartbeats that a classic member sends to learn of a rebalance sooner; see [GroupConfig.HeartbeatInterval].
func HeartbeatInterval(d time.Duration) Option {
	return func(c *Config) { c.Group.HeartbeatInterval, c.heartbeatSet = d, true }
}

// MaxPollInterval sets how long the application may take to process the records that it has received
// (max.poll.interval.ms). [StallPolicy] sets what happens if it takes longer. The default is 5 minutes. If you set more
// than 5 minutes, the client does not warn about a hanging handler until a call has run for d.
func MaxPollInterval(d time.Duration) Option {
	return func(c *Config) { c.Group.MaxPollInterval = d }
}

// StallPolicy sets what happens when the application takes longer than [MaxPollInterval].
func StallPolicy(a StallAction) Option { return func(c *Config) { c.Group.StallPolicy = a } }

// OnStall sets a function that is called when a record takes longer than [MaxPollInterval]. It must not block.
func OnStall(f func(Stall)) Option { return func(c *Config) { c.Group.OnStall = f } }

// DrainTimeout sets how long records in progress may take to finish when the member must give up a partition. Records
// that are still unfinished after that are processed again by another member. The default is nine tenths of
// [MaxPollInterval].
//
// [Consumer.Run] finishes records out of order, but the next owner starts at the first unfinished record. So before it
// gives up the partition, Run processes the unfinished records that precede the finished ones. The next owner then has
// no finished records to repeat.
//
// Processing those records can take a long time if one key is far behind the others. A key counts as far behind if it
// keeps failing, or has over a fifth of the partition's buffered records. In that case, Run by default stops starting
// handler calls after 5 to 20 s, or later if individual calls take several seconds. If you set DrainTimeout, Run may
// instead keep trying for all of d.
func DrainTimeout(d time.Duration) Option { return func(c *Config) { c.Group.DrainTimeout = d } }

// AutoCommit sets how often the consumer commits processed records (auto.commit.interval.ms, 5 s). Automatic commits
// are on by default; [ManualCommit] turns them off. So does a loop's own [Consumer.Commit], unless you pass this option,
// or set enable.auto.commit or auto.commit.interval.ms.
func AutoCommit(every time.Duration) Option {
	return func(c *Config) {
		c.Group.AutoCommit, c.Group.AutoCommitInterval = true, every
		c.autoCommitSet = true
	}
}

// ManualCommit switches automatic commits off (enable.auto.commit=false). Only your own calls, such as
// [Consumer.Commit], [Consumer.CommitAsync], [Consumer.CommitOffsets] and [Consumer.CommitRecords], then commit
// processed records. The consumer still recommits the unchanged offsets of idle partitions, so that they do not expire.
// A group member that starts a partition at [Latest] or at a timestamp also commits that start offset.
func ManualCommit() Option { return func(c *Config) { c.Group.AutoCommit = false } }

// OnAssigned sets a function that is called with new partitions, before the consumer reads them. It may call
// [Consumer.Seek]. OnAssigned, [OnRevoked] and [OnLost] apply only to members of a group.
func OnAssigned(f func(ctx context.Context, parts []TopicPartition)) Option {
	return func(c *Config) { c.Group.OnAssigned = f }
}

// OnRevoked sets a function that is called before the member gives up partitions, once their records in progress are
// finished. It may call [Consumer.Commit], which leaves the automatic commits on. During [Consumer.Close], that call
// does not include the record or the poll at which a loop has ended.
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
