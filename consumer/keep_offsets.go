package consumer

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
)

// KeepOffsets asks the brokers to keep the group's offsets for d after Close, in place of their offsets.retention.minutes
// (7 days). Use it for a job that runs once a week or less often. d must be at least seven days. It replaces the brokers'
// setting even if that is longer. The option also covers the group of the retry topics.
//
// The consumer commits the offsets of its own partitions once more, with their metadata and that retention. The commit
// needs a version of OffsetCommit from 2 to 4, and has no leader epoch. If the broker refuses it, the log warns, and Close
// still succeeds. A hosted service may ignore the retention. Any later commit ends it, so it does not help after a crash.
//
// A member of the classic protocol commits whenever it gives partitions up, and the group's generation fences that commit.
// With Assign or the consumer protocol (KIP-848), nothing does: if the request is delayed until after the next run, it moves
// the offsets back. So transactions refuse such a consumer. Set GroupProtocol("classic") for them.
//
// Nothing fences the commit for partitions that a member has lost either, as after MaxPollInterval or an outage. Close sends
// it if the group is empty. If the consumer was used with transactions, the log warns instead.
//
// Prefer the classic protocol for several members or an InstanceID, too. With the consumer protocol, a member can commit only
// after it has left, and while the group is empty. Close waits up to five seconds for the other members to leave.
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
