package group

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
)

// streamsSettings are the configs of one streams group.
type streamsSettings struct {
	session            time.Duration
	heartbeatMs        int32
	assignmentInterval time.Duration
	initialDelay       time.Duration
	offsetIntervalMs   int32
	acceptableLag      int64
	standbys           int
	tags               []string // rack.aware.assignment.tags
}

// settings returns the group's effective configs. Its dynamic configs override the broker's, clamped to the broker's
// limits.
func (s *streamsGroup) settings() streamsSettings {
	overrides := s.m.env.Image.Configs(config.Resource{Type: config.GroupResource, Name: s.g.id})
	broker := s.m.set.config
	number := func(name, low, high string) int64 {
		v, err := strconv.ParseInt(strings.TrimSpace(overrides["streams."+name]), 10, 64)
		if err != nil {
			return broker.Int("group.streams." + name)
		}
		if low != "" {
			v = max(v, broker.Int("group.streams."+low))
		}
		if high != "" {
			v = min(v, broker.Int("group.streams."+high))
		}
		return v
	}
	ms := func(name string, limited bool) time.Duration {
		low, high := "", ""
		if limited {
			low, high = "min."+name, "max."+name
		}
		return millis(number(name, low, high))
	}
	set := streamsSettings{
		session:            ms("session.timeout.ms", true),
		heartbeatMs:        int32(ms("heartbeat.interval.ms", true).Milliseconds()),
		assignmentInterval: ms("assignment.interval.ms", true),
		initialDelay:       ms("initial.rebalance.delay.ms", false),
		offsetIntervalMs:   int32(number("task.offset.interval.ms", "min.task.offset.interval.ms", "")),
		acceptableLag:      number("acceptable.recovery.lag", "", ""),
		standbys:           int(number("num.standby.replicas", "", "max.standby.replicas")),
		tags:               broker.List("group.streams.rack.aware.assignment.tags"),
	}
	if tags, ok := overrides["streams.rack.aware.assignment.tags"]; ok {
		set.tags = config.SplitList(tags)
	}
	return set
}

// assignment returns the configs that affect task assignment. The group stores them, and a change bumps its epoch.
func (s *streamsSettings) assignment() map[string]string {
	c := map[string]string{"num.standby.replicas": strconv.Itoa(s.standbys)}
	if len(s.tags) > 0 {
		c["rack.aware.assignment.tags"] = strings.Join(s.tags, ",")
	}
	return c
}

// missingTags returns the configured rack-aware tag keys that tags lacks.
func (s *streamsSettings) missingTags(tags map[string]string) []string {
	return slices.DeleteFunc(slices.Clone(s.tags), func(key string) bool {
		_, ok := tags[key]
		return ok
	})
}
