package groupmember

import (
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/client/seam"
)

// Properties takes the keys of Kafka's Java consumer that are about groups, such as "group.id". Keys of the client and
// of other packages are ignored here, so one map serves them all; client.ReadProperties reads it from a file. Join and
// Start report wrong values and unknown keys, with the nearest known key. KEYS.md, beside the code, lists all keys.
func Properties(properties map[string]string) Option {
	return func(c *Config) {
		c.problems = append(c.problems, seam.Apply(keys, c, properties)...)
		c.warnings = append(c.warnings, seam.Ignored(properties)...)
		c.heartbeatSet = c.heartbeatSet || properties["heartbeat.interval.ms"] != ""
	}
}

var keys = seam.Table[Config]{
	{Key: "group.id", Default: "(null)", Doc: "name of the group", Field: func(c *Config) any { return &c.GroupID }},
	{Key: "group.instance.id", Default: "(null)",
		Doc:   "makes the member static: after a clean restart it gets the same partitions back",
		Field: func(c *Config) any { return &c.InstanceID }},
	{Key: "group.protocol", Default: "classic", Doc: "the rebalance protocol: classic, consumer (KIP-848) or auto", Option: "Protocol", Apply: applyProtocol,
		Differs: "auto: that is consumer if the brokers have it and partition.assignment.strategy is not set, else classic"},
	{Key: "group.remote.assignor", Default: "(null)", Doc: "the broker's assignor, for group.protocol=consumer",
		Field: func(c *Config) any { return &c.RemoteAssignor }},
	{Key: "partition.assignment.strategy",
		Default: "class org.apache.kafka.clients.consumer.RangeAssignor,class org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
		Doc:     "how the members distribute partitions, for group.protocol=classic: names or Kafka's classes", Option: "Assignors",
		Apply: applyAssignors, Differs: "the same two, but setting it makes group.protocol=auto choose classic"},
	{Key: "session.timeout.ms", Default: "45000", Doc: "a member without a heartbeat is dropped after it; with KIP-848, the broker's setting applies",
		Field: func(c *Config) any { return &c.SessionTimeout }},
	{Key: "heartbeat.interval.ms", Default: "3000", Doc: "time between heartbeats", Field: func(c *Config) any { return &c.HeartbeatInterval }},
	{Key: "max.poll.interval.ms", Default: "300000", Doc: "how long giving up partitions may take", Field: func(c *Config) any { return &c.RebalanceTimeout }},
	{Key: "client.rack", Default: "", Doc: "where the member runs", Field: func(c *Config) any { return &c.Rack }},
	{Key: "exclude.internal.topics", Default: "true", Doc: "Pattern does not match internal topics", Field: func(c *Config) any { return &c.ExcludeInternal }},
}

func applyProtocol(c *Config, value string) error {
	for _, p := range []GroupProtocol{ProtocolAuto, ProtocolClassic, ProtocolConsumer} {
		if strings.EqualFold(value, string(p)) {
			c.Protocol = p
			return nil
		}
	}
	return fmt.Errorf("is classic, consumer or auto")
}

func applyAssignors(c *Config, value string) error {
	var list []Assignor
	for name := range strings.SplitSeq(value, ",") {
		a, ok := assignorNamed(strings.TrimSpace(name))
		if !ok {
			return fmt.Errorf("%q is not range, roundrobin, sticky, cooperative-sticky or Kafka's class of one of them; "+
				"give your own with groupmember.Assignors", strings.TrimSpace(name))
		}
		list = append(list, a)
	}
	c.Assignors, c.assignorsSet = list, true
	return nil
}

// assignorNamed finds an assignor by its name ("cooperative-sticky") or by the name of Kafka's class.
func assignorNamed(name string) (Assignor, bool) {
	class := strings.TrimPrefix(strings.TrimPrefix(name, "class "), "org.apache.kafka.clients.consumer.")
	for className, a := range map[string]Assignor{"RangeAssignor": Range(), "RoundRobinAssignor": RoundRobin(), "StickyAssignor": Sticky(),
		"CooperativeStickyAssignor": CooperativeSticky()} {
		if name == a.Name() || class == className {
			return a, true
		}
	}
	return nil, false
}
