package group

import (
	"errors"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// regexMinInterval is the minimum time between two resolutions of a group's regular expressions after topic changes.
const regexMinInterval = 10 * time.Second

// A resolvedRegex is a pattern of a group with the topics that it matched.
type resolvedRegex struct {
	topics  []string // sorted
	version int64    // offset of the metadata image that was searched
	at      int64    // ms
}

// compileRegex returns a function that reports whether a pattern matches a whole topic name. Apache Kafka uses RE2
// syntax, as Go does.
func compileRegex(pattern string) (matches func(topic string) bool, bad *refusal) {
	re, err := regexp.Compile(pattern)
	if err == nil {
		// Anchors around the pattern would not do: an open \Q quotes the closing one.
		re.Longest()
		return func(topic string) bool { return re.FindString(topic) == topic }, nil
	}
	text := err.Error()
	if se, ok := errors.AsType[*syntax.Error](err); ok {
		text = string(se.Code)
	}
	return nil, refuse(errcode.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %s.", pattern, text)
}

// watchRegexes schedules the next resolution of the group's regular expressions. That is now if one is unresolved,
// after regexMinInterval if the metadata has changed, and otherwise after the refresh interval.
func (c *consumerGroup) watchRegexes(now time.Time) {
	key := timerKey{kind: regexTimer, group: c.g.id}
	patterns := slices.Sorted(maps.Keys(c.patterns))
	if len(patterns) == 0 {
		c.m.timers.stop(key)
		return
	}
	due := now.Add(c.m.set.regexRefresh)
	offset, _ := c.m.env.Image.Offset()
	for _, p := range patterns {
		r := c.regexes[p]
		if r == nil {
			due = now
			break
		}
		looked := time.UnixMilli(max(r.at, c.g.history.resolvedAt))
		at := looked.Add(c.m.set.regexRefresh)
		if r.version < offset && c.g.history.resolvedVersion < offset {
			at = looked.Add(regexMinInterval)
		}
		if at.Before(due) {
			due = at
		}
	}
	c.m.timers.set(key, due)
}

// resolveRegexes matches the group's regular expressions against all topics. A new or changed result bumps the group epoch.
func (c *consumerGroup) resolveRegexes(now time.Time, out *coordinator.Result) {
	offset, _ := c.m.env.Image.Offset()
	all := maps.Clone(c.regexes)
	bump := false
	for _, pattern := range slices.Sorted(maps.Keys(c.patterns)) {
		matched := []string{}
		sees := c.g.history.sees[pattern]
		if matches, bad := compileRegex(pattern); bad == nil { // an invalid pattern in an old log matches nothing
			for _, name := range c.m.env.Image.TopicNames() {
				if matches(name) && (sees == nil || sees(name)) {
					matched = append(matched, name)
				}
			}
		}
		before := c.regexes[pattern]
		if before != nil && slices.Equal(before.topics, matched) {
			continue
		}
		bump = true // even without topics, because a member may still have those of its earlier pattern
		all[pattern] = &resolvedRegex{topics: matched, version: offset, at: now.UnixMilli()}
		out.Record(&logrecord.ConsumerGroupRegularExpressionKey{GroupId: c.g.id, RegularExpression: pattern},
			&logrecord.ConsumerGroupRegularExpressionValue{Topics: matched, Version: offset, Timestamp: now.UnixMilli()}, 0)
	}
	if bump {
		ch := c.newChange()
		ch.regexes = all
		ch.rehash()
		ch.bump(out)
	}
	out.Written = append(out.Written, func(now time.Time, _ *coordinator.Result) {
		c.g.history.resolvedAt, c.g.history.resolvedVersion = now.UnixMilli(), offset
		if bump {
			c.note(now, c.epoch-1, Event{Cause: PartitionsChanged, Reason: "topics of a regular expression"})
		}
		c.watchRegexes(now)
	})
	out.Failed = append(out.Failed, func(now time.Time, _ errcode.Code, _ *coordinator.Result) {
		c.startTimer(now, regexTimer, wholeGroup, regexMinInterval)
	})
}
