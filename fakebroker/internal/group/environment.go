package group

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
)

// An Environment holds the inputs of a Machine that do not come from its log: cluster metadata and broker configs.
// Updates arrive as requests.
type Environment struct {
	Image  *image.Image
	Config *config.Layers
	// Changed lists the topics that changed since the previous Environment. It is nil if only configs changed.
	Changed []image.TopicChange
}

// settings holds the parsed broker configs.
type settings struct {
	consumer bool // group.coordinator.rebalance.protocols

	minSessionMs, maxSessionMs int32
	initialDelay               time.Duration
	maxSize                    int

	maxMetadata    int
	retention      time.Duration
	retentionCheck time.Duration

	consumerMaxSize  int
	assignors        []string // in order of preference
	migrationUp      bool     // classic groups may be upgraded online
	migrationDown    bool     // consumer groups may be downgraded online
	regexRefresh     time.Duration
	consumerDefaults consumerSettings
	shareDefaults    consumerSettings
	config           *config.Layers
}

// consumerSettings are the configs that a consumer or share group may override.
type consumerSettings struct {
	session            time.Duration
	heartbeatMs        int32
	assignmentInterval time.Duration
}

func readSettings(c *config.Layers) settings {
	ms := c.Millis
	defaults := func(groupType string) consumerSettings {
		return consumerSettings{
			session:            ms("group." + groupType + ".session.timeout.ms"),
			heartbeatMs:        int32(c.Int("group." + groupType + ".heartbeat.interval.ms")),
			assignmentInterval: ms("group." + groupType + ".assignment.interval.ms"),
		}
	}
	protocols := c.List("group.coordinator.rebalance.protocols")
	policy := strings.ToLower(c.String("group.consumer.migration.policy"))
	s := settings{
		consumer:        slices.Contains(protocols, "consumer"),
		minSessionMs:    int32(c.Int("group.min.session.timeout.ms")),
		maxSessionMs:    int32(c.Int("group.max.session.timeout.ms")),
		initialDelay:    ms("group.initial.rebalance.delay.ms"),
		maxSize:         int(c.Int("group.max.size")),
		maxMetadata:     int(c.Int("offset.metadata.max.bytes")),
		retention:       config.Duration(c.Int("offsets.retention.minutes"), time.Minute),
		retentionCheck:  ms("offsets.retention.check.interval.ms"),
		consumerMaxSize: int(c.Int("group.consumer.max.size")),
		migrationUp:     policy == "bidirectional" || policy == "upgrade",
		migrationDown:   policy == "bidirectional" || policy == "downgrade",
		regexRefresh:    ms("group.consumer.regex.refresh.interval.ms"),
		config:          c,

		consumerDefaults: defaults(consumerType),
		shareDefaults:    defaults(shareType),
	}
	for _, name := range c.List("group.consumer.assignors") {
		s.assignors = append(s.assignors, assignorName(name))
	}
	return s
}

// assignorName maps the Java class names that the config may hold to the names of the assignors.
func assignorName(name string) string {
	switch name {
	case "org.apache.kafka.coordinator.group.assignor.UniformAssignor":
		return "uniform"
	case "org.apache.kafka.coordinator.group.assignor.RangeAssignor":
		return "range"
	}
	return name
}

func (c *consumerGroup) settings() consumerSettings {
	return c.override(consumerType, c.m.set.consumerDefaults)
}

func (s *shareGroup) settings() consumerSettings { return s.override(shareType, s.m.set.shareDefaults) }

// override returns the group's effective configs. Its dynamic configs override the broker's in s, clamped to the
// broker's limits.
func (c groupContext) override(groupType string, s consumerSettings) consumerSettings {
	overrides := c.m.env.Image.Configs(config.Resource{Type: config.GroupResource, Name: c.g.id})
	if len(overrides) == 0 {
		return s
	}
	number := func(name string, into func(ms int64)) {
		v, err := strconv.ParseInt(overrides[groupType+"."+name+".ms"], 10, 64)
		if err == nil {
			low := c.m.set.config.Int("group." + groupType + ".min." + name + ".ms")
			high := c.m.set.config.Int("group." + groupType + ".max." + name + ".ms")
			into(min(max(v, low), high))
		}
	}
	number("session.timeout", func(v int64) { s.session = millis(v) })
	number("heartbeat.interval", func(v int64) { s.heartbeatMs = int32(v) })
	number("assignment.interval", func(v int64) { s.assignmentInterval = millis(v) })
	return s
}
