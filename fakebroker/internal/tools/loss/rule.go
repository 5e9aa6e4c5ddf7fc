package loss

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
)

// A rule holds the values of the configs that decide which records a topic keeps, and how long.
type rule [len(keys)]string

// The places in a rule.
const (
	policy = iota
	maxAge
	maxBytes
	tombstoneAge
	compactionLag
	maxRecord
	uncleanElection
)

// keys are the names of a rule's configs at a topic, and of their defaults at a broker.
var keys = [...]struct{ topic, broker string }{
	policy:          {"cleanup.policy", "log.cleanup.policy"},
	maxAge:          {"retention.ms", "log.retention.ms"},
	maxBytes:        {"retention.bytes", "log.retention.bytes"},
	tombstoneAge:    {"delete.retention.ms", "log.cleaner.delete.retention.ms"},
	compactionLag:   {"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"},
	maxRecord:       {"max.message.bytes", "message.max.bytes"},
	uncleanElection: {"unclean.leader.election.enable", "unclean.leader.election.enable"},
}

// placeOf returns the place in a rule that a change sets, or -1.
func placeOf(c admin.ConfigChange) int {
	for i, key := range keys {
		atTopic := c.Resource.Type == admin.TopicResource && c.Name == key.topic
		atBroker := c.Resource.Type == admin.BrokerResource && c.Name == key.broker
		if atTopic || atBroker {
			return i
		}
	}
	return -1
}

func (r rule) has(word string) bool {
	return slices.ContainsFunc(strings.Split(r[policy], ","), func(w string) bool { return strings.TrimSpace(w) == word })
}

const unlimited = math.MaxInt64

// limit returns a number of the rule. It is unlimited if the policy lacks the word that gives the number its effect.
func (r rule) limit(place int, word string) int64 {
	if !r.has(word) {
		return unlimited
	}
	return r.number(place)
}

// number is unlimited for a value that the broker will refuse.
func (r rule) number(place int) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(r[place]), 10, 64)
	if err != nil || n < 0 {
		return unlimited
	}
	return n
}

func (r rule) isOn(place int) bool { return strings.EqualFold(strings.TrimSpace(r[place]), "true") }

// topicRule returns the rule that a topic has now.
func topicRule(topic admin.ResourceConfigs) (r rule) {
	for i, key := range keys {
		r[i], _ = topic.Get(key.topic)
	}
	return r
}

// inherit returns the rule of a topic on a broker with these defaults.
func inherit(topic admin.ResourceConfigs, defaults rule) rule {
	for i, key := range keys {
		if e, ok := topic.Entry(key.topic); ok && e.Source == admin.SourceTopic && e.Value != nil {
			defaults[i] = *e.Value
		}
	}
	return defaults
}

// brokerRule returns the defaults that a broker has after the changes.
func brokerRule(broker admin.ResourceConfigs, changes []admin.ConfigChange) (r rule) {
	for i, key := range keys {
		layers := layersOf(broker, key.broker)
		for _, c := range changes {
			source, applies := sourceAt(broker.Resource, c.Resource)
			switch {
			case !applies || c.Name != key.broker:
			case c.Op == admin.DeleteConfig:
				delete(layers, source)
			default:
				layers[source] = c.Value
			}
		}
		if len(layers) > 0 {
			r[i] = layers[slices.Min(slices.Collect(maps.Keys(layers)))] // the sources are in their order of precedence
		}
	}
	if r[maxAge] == "" {
		r[maxAge] = coarseRetention(broker)
	}
	return r
}

// layersOf returns the values that a config has in each place where it is set.
func layersOf(broker admin.ResourceConfigs, name string) map[admin.ConfigSource]string {
	layers := map[admin.ConfigSource]string{}
	e, _ := broker.Entry(name)
	if e.Value != nil {
		layers[e.Source] = *e.Value
	}
	for _, s := range e.Synonyms {
		if s.Name == name && s.Value != nil {
			layers[s.Source] = *s.Value
		}
	}
	return layers
}

// sourceAt returns the layer of a broker's configs that a change to a resource writes.
func sourceAt(broker, changed admin.Resource) (source admin.ConfigSource, applies bool) {
	if changed == admin.AllBrokersConfigs() {
		return admin.SourceDynamicBrokerDefault, true
	}
	return admin.SourceDynamicBroker, changed == broker
}

// coarseRetention returns the milliseconds of the configs that count if log.retention.ms is not set.
func coarseRetention(broker admin.ResourceConfigs) string {
	for _, unit := range []struct {
		name string
		ms   int64
	}{{"log.retention.minutes", 60_000}, {"log.retention.hours", 3_600_000}} {
		value, _ := broker.Get(unit.name)
		if n, err := strconv.ParseInt(value, 10, 32); err == nil {
			return strconv.FormatInt(n*unit.ms, 10)
		}
	}
	return ""
}
