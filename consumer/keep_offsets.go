package consumer

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
)

// KeepOffsets asks the brokers to keep the group's offsets for d after [Consumer.Close], instead of for their
// offsets.retention.minutes (7 days). Use it for a job that runs once a week or less often. d must be at least seven
// days. It replaces the brokers' setting even if that setting is longer. The option also covers the group that reads
// the retry topics.
//
// To set the retention, the consumer commits the offsets of its own partitions once more, with their metadata. This
// extra commit uses OffsetCommit version 2 to 4, and so carries no leader epoch. If the broker rejects it, the consumer
// logs a warning, and Close still succeeds. A hosted service may ignore the retention. Any later commit restores the
// brokers' usual retention, so the option does not help if a run ends in a crash.
//
// If the extra commit is delayed until after the job's next run, it can move the offsets back. To prevent that, set
// GroupProtocol("classic"). A classic member makes the extra commit whenever it gives up partitions, and the broker
// rejects a commit that arrives after the group has rebalanced. With [Assign] or the consumer protocol (KIP-848), the
// broker cannot tell that the commit is late. Transactions therefore accept KeepOffsets only with the classic protocol.
//
// Even with the classic protocol, the broker cannot detect a late commit for partitions that a member has lost, for
// example after exceeding [MaxPollInterval] or in an outage. For those partitions, Close sends the extra commit only if
// the group is empty. If the consumer was used with transactions, Close skips that commit and logs a warning.
//
// The classic protocol is also more reliable if the group has several members, or if you set [InstanceID]. With the
// consumer protocol, a member can make the extra commit only after it has left, and only while the group is empty.
// Close waits up to five seconds for the other members to leave.
//
// The last member of such a group must call [Consumer.Leave] instead of Close if it has an InstanceID. With either
// protocol, call Close before any other long work, so that the consumer does not lose its partitions first. If the
// brokers lack those versions of OffsetCommit, raise their offsets.retention.minutes instead.
func KeepOffsets(d time.Duration) Option { return func(c *Config) { c.keepOffsets = &d } }

func (c *Config) validateKeepOffsets(v *validator) {
	if c.keepOffsets == nil {
		return
	}
	d := *c.keepOffsets
	v.check(d >= claims.UsualRetention, "KeepOffsets", d,
		"must be at least seven days (168h), or the offsets would expire sooner than without it")
	v.check(c.Group.ID != "", "KeepOffsets", d, "needs Group: only a consumer group has offsets")
}

// offsetRetention returns the time of KeepOffsets, or zero.
func (c *Config) offsetRetention() time.Duration {
	if c.keepOffsets == nil || c.readOnly {
		return 0
	}
	return *c.keepOffsets
}

// checkKeepOffsetsInTransactions refuses a commit that could arrive late, and undo the offsets of a transaction. With
// the protocol auto, that would depend on the version of the brokers.
func (c *Config) checkKeepOffsetsInTransactions() error {
	classic := c.Group.Protocol == "classic" || (c.Group.Protocol == "auto" && len(c.Group.Assignors) > 0)
	if c.keepOffsets == nil || (c.joins() && classic) {
		return nil
	}
	return errors.New("KeepOffsets works with transactions only for a member of the classic protocol, because a delayed " +
		`commit could otherwise repeat output: use Topics and GroupProtocol("classic"), or leave KeepOffsets out`)
}
