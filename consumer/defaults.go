package consumer

import (
	"cmp"

	"github.com/ottla-kafka/ottla/client"
)

// resolve fills in the defaults that depend on other settings. New calls it once, after Validate.
func (c *Config) resolve(of client.Config) {
	c.APITimeout = cmp.Or(c.APITimeout, of.APITimeout)
	c.Rack = cmp.Or(c.Rack, of.Rack)

	c.fromIsDefault = c.From.IsZero()
	c.From = cmp.Or(c.From, c.defaultFrom())
	c.replacedIsDefault = c.OnTopicReplaced == 0
	c.OnTopicReplaced = cmp.Or(c.OnTopicReplaced, c.defaultReplaced())

	// Committed records may follow an open transaction. A program that stops at the last stable offset misses them, so
	// it must have chosen that.
	c.endIsolation = ReadUncommitted
	if c.isolationSet {
		c.endIsolation = c.Isolation
	}
}

func (c *Config) defaultFrom() Where {
	// Such a consumer remembers nothing, so it would repeat the whole log at each start of the program.
	if c.groupName() == "" && !c.UntilEnd {
		return Latest
	}
	return Earliest
}

func (c *Config) defaultReplaced() ReplacedPolicy {
	// Such a program may store its offsets, and would then skip the new topic's records up to an offset of the old one.
	if !c.Group.AutoCommit || c.Group.StoredOffset != nil {
		return ReplacedStop
	}
	return ReplacedAdopt
}
