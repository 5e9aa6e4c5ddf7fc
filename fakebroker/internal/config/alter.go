package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Refusal is an error with exactly Apache Kafka's text. Clients show that text to people, and some programs match it.
type Refusal string

// Error is the text that goes to the client.
func (r Refusal) Error() string { return string(r) }

func refusef(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// CheckTopic checks all overrides of a topic together, as Apache Kafka does before it writes them: names, values, and
// rules that involve several configs. The error has Apache Kafka's text.
func (l *Layers) CheckTopic(overrides map[string]string) error {
	if err := checkAll(TopicKeys(), overrides); err != nil {
		return err
	}
	minLag, maxLag := l.TopicValue("min.compaction.lag.ms", overrides).Int, l.TopicValue("max.compaction.lag.ms", overrides).Int
	if minLag > maxLag {
		return refusef("conflict topic config setting min.compaction.lag.ms (%d) > max.compaction.lag.ms (%d)", minLag, maxLag)
	}
	if l.TopicValue("remote.storage.enable", overrides).Bool {
		return refusef("Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.")
	}
	return nil
}

// checkAll parses every override; names first, as Apache Kafka does.
func checkAll(def *Definition, overrides map[string]string) error {
	names := slices.Sorted(maps.Keys(overrides))
	for _, name := range names {
		if _, ok := def.Lookup(name); !ok {
			return &UnknownKeyError{Kind: def.Kind, Key: name, Suggest: def.Suggest(name)}
		}
	}
	for _, name := range names {
		text := overrides[name]
		if _, err := def.by[name].Parse(&text); err != nil {
			return err
		}
	}
	return nil
}

// groupLimits are the group configs that must stay between two broker configs. For share.session.timeout.ms, those are
// group.share.min.session.timeout.ms and group.share.max.session.timeout.ms.
var groupLimits = []string{
	"consumer.session.timeout.ms", "consumer.heartbeat.interval.ms", "consumer.assignment.interval.ms",
	"share.session.timeout.ms", "share.heartbeat.interval.ms", "share.assignment.interval.ms",
	"share.record.lock.duration.ms", "share.delivery.count.limit", "share.partition.max.record.locks",
	"streams.session.timeout.ms", "streams.heartbeat.interval.ms", "streams.assignment.interval.ms",
}

// CheckGroup checks the overrides of a group: names, values, and the limits that the broker sets.
func (l *Layers) CheckGroup(overrides map[string]string) error {
	if err := checkAll(GroupKeys(), overrides); err != nil {
		return err
	}
	if strings.HasPrefix(overrides["errors.deadletterqueue.topic.name"], "__") {
		return refusef("errors.deadletterqueue.topic.name: the name of a dead letter topic must not start with '__'")
	}
	for _, name := range slices.Sorted(maps.Keys(overrides)) {
		if !slices.Contains(groupLimits, name) {
			continue
		}
		kind, rest, _ := strings.Cut(name, ".")
		lo, hi := l.Int("group."+kind+".min."+rest), l.Int("group."+kind+".max."+rest)
		if n := atoi(overrides[name]); n < lo || n > hi {
			return refusef("%s must be in the range %d to %d inclusive.", name, lo, hi)
		}
	}
	return l.fitGroup(overrides)
}

// threadCounts may at most be doubled or halved at a time.
var threadCounts = []string{"num.io.threads", "num.network.threads", "num.replica.fetchers",
	"num.recovery.threads.per.data.dir", "background.threads"}

// CheckBroker checks the complete set of dynamic configs for one broker (perBroker) or for all. It checks whether each
// may be updated at that level, and compares the new values with the current ones. The error has Apache Kafka's text,
// and means INVALID_REQUEST.
func (l *Layers) CheckBroker(props map[string]string, perBroker bool) error {
	var fixed, unprefixed, single []string
	for _, name := range slices.Sorted(maps.Keys(props)) {
		k, ok := BrokerKeys().Lookup(BaseName(name))
		switch {
		case !ok:
		case k.UpdateMode == ReadOnly && name == k.Name: // a config with a listener's prefix is accepted, and has no effect on a running listener
			fixed = append(fixed, name)
		case k.UpdateMode == PerBroker && name == k.Name && slices.Contains(Keystores, name):
			unprefixed = append(unprefixed, name)
		case k.UpdateMode == PerBroker:
			single = append(single, name)
		}
	}
	refuse := func(why string, names []string) error {
		return refusef("%s: [%s]", why, strings.Join(names, ", "))
	}
	if len(fixed) > 0 {
		return refuse("Cannot update these configs dynamically", fixed)
	}
	if len(unprefixed) > 0 {
		return refuse("These security configs can be dynamically updated only per-listener using the listener prefix", unprefixed)
	}
	for _, name := range slices.Sorted(maps.Keys(props)) {
		if k, ok := dynamicKey(name); ok {
			text := props[name]
			if _, err := k.Parse(&text); err != nil {
				return err
			}
		}
	}
	if _, err := ParseHostLimits(strings.TrimSpace(props[PerIPOverrides])); err != nil {
		return refusef("%v", err)
	}
	if !perBroker && len(single) > 0 {
		return refuse("Cannot update these configs at default cluster level, broker id must be specified", single)
	}
	return l.checkThreads(props)
}

// dynamicKey looks up a dynamic broker config. That includes the replication throttles, which are not server
// properties.
func dynamicKey(name string) (*Key, bool) {
	switch name {
	case "leader.replication.throttled.rate", "follower.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second":
		return &Key{Name: name, Type: Long, Importance: "MEDIUM", UpdateMode: ClusterWide, ValidValues: "[0,...]", valid: between{}}, true
	}
	return BrokerKeys().Lookup(BaseName(name))
}

// Keystores are the configs of key stores and trust stores. A running listener applies changes to them.
var Keystores = []string{"ssl.keystore.type", "ssl.keystore.location", "ssl.keystore.password", "ssl.key.password", "ssl.keystore.key",
	"ssl.keystore.certificate.chain", "ssl.truststore.type", "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.certificates"}

func (l *Layers) checkThreads(props map[string]string) error {
	wrap := func(msg string) error {
		return refusef("Invalid value org.apache.kafka.common.config.ConfigException: %s for configuration Invalid dynamic configuration", msg)
	}
	for _, name := range threadCounts {
		text, ok := props[name]
		if !ok {
			continue
		}
		n, now := atoi(text), l.Int(name)
		prefix := fmt.Sprintf("Dynamic thread count update validation failed for %s=%d, ", name, n)
		switch {
		case n == now:
		case n < now/2:
			return wrap(prefix + fmt.Sprintf("value should be at least half the current value %d", now))
		case n > now*2:
			return wrap(prefix + fmt.Sprintf("value should not be greater than double the current value %d", now))
		}
	}
	if text, ok := props["log.cleaner.threads"]; ok {
		switch n, now := atoi(text), l.Int("log.cleaner.threads"); {
		case n < now/2:
			return wrap(fmt.Sprintf("Log cleaner threads cannot be reduced to less than half the current value %d", now))
		case n > now*2:
			return wrap(fmt.Sprintf("Log cleaner threads cannot be increased to more than double the current value %d", now))
		}
	}
	return nil
}

// atoi reads an integer that was checked before.
func atoi(text string) int64 {
	v, _ := parseAs(Long, strings.TrimFunc(text, javaSpace))
	return v.Int
}
