package records

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// copiedConfigs are the configs that --create takes from the source. Others name brokers, need a vendor's features, or
// would make the target refuse or replace the times of old records.
var copiedConfigs = []string{"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms",
	"min.compaction.lag.ms", "max.compaction.lag.ms", "min.cleanable.dirty.ratio", "max.message.bytes",
	"compression.type", "segment.bytes", "segment.ms", "min.insync.replicas"}

// keepingConfigs decide which records a topic keeps, so --create sets them also if they are defaults. The target's
// defaults may be others, and Kafka reports even a broker's log.retention.hours as a default.
var keepingConfigs = []string{"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms",
	"min.compaction.lag.ms", "max.message.bytes"}

// topicConfigs are the configs of a topic by their names.
type topicConfigs map[string]facts.Setting

func (c topicConfigs) value(name string) string { return c[name].Value }
func (c topicConfigs) compacts() bool           { return strings.Contains(c.value("cleanup.policy"), "compact") }
func (c topicConfigs) deletes() bool            { return strings.Contains(c.value("cleanup.policy"), "delete") }
func (c topicConfigs) mayCompact() bool         { return c.value("cleanup.policy") == "" || c.compacts() }

func (c topicConfigs) expiredError(topic string, t time.Time) error {
	return fmt.Errorf("a record of %s is older than retention.ms=%s of topic %s, so it may be deleted at once: "+
		"raise that config, or add --allow-loss", t.UTC().Format(time.RFC3339), c.value("retention.ms"), topic)
}

// describeConfigs warns and returns nil if the configs cannot be read. A copy needs no right to describe them.
func describeConfigs(ctx context.Context, s *cli.Session, topic string) topicConfigs {
	rows, err := s.Admin.DescribeConfigs(ctx, admin.TopicConfigs(topic))
	if err != nil {
		s.Notef("warning: the cleanup policy and the limits of topic %s in cluster %s are not checked, so it counts as compacted: %v",
			topic, s.Address(), err)
		return nil
	}
	all := topicConfigs{}
	for _, setting := range facts.Settings(rows[0]) {
		all[setting.Name] = setting
	}
	return all
}

// planTarget describes the target, or plans to create it.
func (j *copyJob) planTarget(ctx context.Context) (err error) {
	p := &j.plan
	p.target, err = describeTopic(ctx, j.to, j.To, "add --create to create it like the source")
	if j.Create && errors.Is(err, errcode.UnknownTopicOrPartition) {
		return j.planNewTarget(ctx)
	}
	if err != nil {
		return err
	}
	p.targetConfigs = describeConfigs(ctx, j.to, j.To)

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	logs, err := facts.Ranges(ctx, j.to.Admin.SkipOffline(), admin.Latest, facts.Partitions(p.target))
	p.targetOffsets = facts.Total(logs).N
	p.targetEnds, p.lacksTargetEnds = map[int32]int64{}, err != nil
	for _, log := range logs {
		p.targetEnds[log.Partition] = max(log.End, 0)
	}
	switch {
	case err != nil && p.targetOffsets <= 0:
		p.targetOffsets = -1
		j.from.Notef("warning: cannot check whether the target %s has records: %v", j.To, err)
	case err != nil && j.continues():
		j.from.Notef("warning: cannot check whether the target %s has changed since the earlier run: %v", j.To, err)
	}
	return nil
}

// planNewTarget plans a topic like the source, and checks that the cluster would create it.
func (j *copyJob) planNewTarget(ctx context.Context) error {
	p := &j.plan
	if p.sourceConfigs == nil {
		return fmt.Errorf("--create needs the configs of topic %s: create the target with 'ottla topics create %s:%d'",
			j.Topic, j.To, len(p.source.Partitions))
	}
	topic := admin.NewTopic{Name: j.To, Partitions: len(p.source.Partitions), Configs: map[string]string{},
		Replicas: min(p.source.Replicas(), len(j.to.Client.Topology().Nodes()))}
	var leftOut []string
	for _, name := range slices.Sorted(maps.Keys(p.sourceConfigs)) {
		s := p.sourceConfigs[name]
		isSet := s.Source == "topic" || (s.Value != "" && slices.Contains(keepingConfigs, name))
		fitsReplicas := name != "min.insync.replicas" || topic.Replicas == p.source.Replicas()
		if isSet && slices.Contains(copiedConfigs, name) && fitsReplicas {
			topic.Configs[name] = s.Value
		} else if s.Source == "topic" {
			leftOut = append(leftOut, name)
		}
	}
	if leftOut != nil {
		j.from.Notef("warning: --create leaves out these configs of the source: %s", strings.Join(leftOut, ", "))
	}

	defaults, err := j.validate(ctx, &topic)
	if err != nil {
		return fmt.Errorf("--create: %w\nottla: create the target in cluster %s with 'ottla topics create %s:%d -c cleanup.policy=%s', "+
			"and the retention that it needs", err, j.to.Address(), j.To, topic.Partitions, topic.Configs["cleanup.policy"])
	}
	if topic.Replicas > 0 && topic.Replicas < p.source.Replicas() {
		j.from.Notef("warning: the target gets %s, one for each broker that is up, and the source has %d",
			cli.Count(topic.Replicas, "replica"), p.source.Replicas())
	}

	p.create = &topic
	p.target = admin.Topic{Name: j.To, Partitions: p.source.Partitions}
	p.targetConfigs = topicConfigs{}
	for _, configs := range []map[string]string{defaults, topic.Configs} { // not all brokers report their defaults
		for name, value := range configs {
			p.targetConfigs[name] = facts.Setting{Name: name, Value: value}
		}
	}
	return nil
}

// validate checks that the target's cluster would create the topic, and returns the configs that it would have. It takes
// out what hosted services refuse, unless the source topic has set it.
func (j *copyJob) validate(ctx context.Context, topic *admin.NewTopic) (map[string]string, error) {
	for {
		rows, err := j.to.Admin.ValidateTopics(ctx, *topic)
		if err == nil {
			return rows[0].Configs, nil
		}

		name := j.refusedDefault(topic.Configs, err)
		mayBeReplicas := errors.Is(err, errcode.PolicyViolation) || errors.Is(err, errcode.InvalidReplicationFactor)
		switch {
		case name != "":
			j.from.Notef("warning: the target refuses %s=%s, so it keeps its own default", name, topic.Configs[name])
			delete(topic.Configs, name)
		case mayBeReplicas && topic.Replicas > 0:
			topic.Replicas = 0
		default:
			return nil, err
		}
	}
}

// refusedDefault returns the config that an error names, if the source topic has it only by default.
func (j *copyJob) refusedDefault(configs map[string]string, err error) (refused string) {
	text := err.Error()
	first := len(text) // the error may go on with the configs that are allowed
	for name := range configs {
		if at := strings.Index(text, name); at >= 0 && at < first {
			refused, first = name, at
		}
	}
	if refused == "cleanup.policy" || j.plan.sourceConfigs[refused].Source == "topic" {
		return ""
	}
	return refused
}

// warnOfConfigs warns if the target is an internal topic, or treats records differently from the source.
func (j *copyJob) warnOfConfigs(ctx context.Context) {
	from, to := j.plan.sourceConfigs, j.plan.targetConfigs
	likeRegistry := j.plan.create == nil && len(j.plan.target.Partitions) == 1 && to.value("cleanup.policy") == "compact"
	j.to.WarnOf(ctx, loss.Change{Writes: []string{j.To}, MayHoldSchemas: likeRegistry})
	if to.value("message.timestamp.type") == "LogAppendTime" {
		j.from.Notef("warning: topic %s has message.timestamp.type=LogAppendTime, so the records get new times", j.To)
	}
	if from.deletes() && to.deletes() && to.limit("retention.ms") < from.limit("retention.ms") {
		j.from.Notef("warning: the target %s has retention.ms=%s, and the source %s: it may delete records that the source keeps",
			j.To, to.value("retention.ms"), from.value("retention.ms"))
	}
}

// prepareTarget makes the changes of the plan that come before the first record.
func (j *copyJob) prepareTarget(ctx context.Context) (*target, error) {
	if t := j.plan.create; t != nil {
		created, err := j.to.Admin.CreateTopics(ctx, *t)
		if err != nil {
			return nil, fmt.Errorf("--create: %w", err)
		}
		j.plan.target.ID = created[0].ID
		j.from.Notef("created topic %s with %s and cleanup.policy=%s",
			t.Name, cli.Count(t.Partitions, "partition"), t.Configs["cleanup.policy"])
	}
	topic := &target{topic: partition.Topic{Name: j.To, Partitions: int32(len(j.plan.target.Partitions))},
		producer: j.to.Producer, io: j.to.Streams, flag: "-X", configs: j.plan.targetConfigs,
		limits: j.plan.targetLimits, keepsPartitions: j.KeepPartitions, fit: j.fit,
		cure: "copy to a topic without a subject, or register the record's schema in that subject"}
	if j.other != nil {
		topic.flag = "--to-property"
	}
	return topic, j.registerSubjects(ctx)
}
