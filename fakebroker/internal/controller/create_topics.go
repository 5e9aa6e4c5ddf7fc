package controller

import (
	"slices"

	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// createTopics validates each topic against the image from before the request, so a topic that fails does not stop the
// others. With ValidateOnly the response is the same, and there are no records.
func (c *Controller) createTopics(v View, r *message.CreateTopicsRequest) Result {
	resp := &message.CreateTopicsResponse{Topics: make([]message.CreatableTopicResult, 0, len(r.Topics))}
	var records []image.Record
	layers := c.layers(v.Image)
	twice, repeated := duplicates(r.Topics, func(t *message.CreatableTopic) string { return t.Name })
	refused := func(name string, e apiError) { resp.Topics = append(resp.Topics, refusedTopic(name, e)) }
	if totalPartitions(layers, r.Topics) > maxPartitions {
		return failAll(r, tooManyPartitions)
	}
	metadataNamed := false
	var plain []message.CreatableTopicConfigs // effective configs of topics without overrides
	for i := range r.Topics {
		t := &r.Topics[i]
		if twice[t.Name] {
			continue
		}
		if t.Name == metadataTopic {
			metadataNamed = true
			continue
		}
		add, result, err := c.createTopic(v.Image, layers, t)
		if err.failed() {
			refused(t.Name, err)
			continue
		}
		if len(t.Configs) > 0 {
			result.Configs = effectiveConfigs(layers, t.Configs)
		} else {
			if plain == nil {
				plain = effectiveConfigs(layers, nil)
			}
			result.Configs = plain
		}
		records = append(records, add...)
		if len(records) > MaxBatchRecords {
			return failAll(r, tooManyRecords)
		}
		resp.Topics = append(resp.Topics, result)
	}
	for _, name := range repeated {
		refused(name, invalid("Duplicate topic name."))
	}
	if metadataNamed {
		refused(metadataTopic, invalid("Creation of internal topic %s is prohibited.", metadataTopic))
	}
	if r.ValidateOnly {
		records = nil
	}
	return Result{Records: records, Response: resp}
}

func totalPartitions(l *config.Layers, topics []message.CreatableTopic) (n int) {
	for i := range topics {
		switch t := &topics[i]; {
		case len(t.Assignments) > 0:
			n += len(t.Assignments)
		case t.NumPartitions == -1:
			n += int(l.Int("num.partitions"))
		case t.NumPartitions > 0:
			n += int(t.NumPartitions)
		}
	}
	return n
}

// duplicates returns the names that occur more than once, as a set and in order of their first occurrence.
func duplicates[T any](list []T, name func(*T) string) (twice map[string]bool, inOrder []string) {
	twice = make(map[string]bool, len(list))
	for i := range list {
		n := name(&list[i])
		_, seen := twice[n]
		twice[n] = seen
		if !seen {
			inOrder = append(inOrder, n)
		}
	}
	return twice, slices.DeleteFunc(inOrder, func(n string) bool { return !twice[n] })
}

// createTopic checks in Apache Kafka's order: name, configs, then the partitions.
func (c *Controller) createTopic(i *image.Image, l *config.Layers, t *message.CreatableTopic) ([]image.Record, message.CreatableTopicResult, apiError) {
	var none message.CreatableTopicResult
	if err := checkNewName(i, t.Name); err.failed() {
		return nil, none, err
	}
	overrides, err := newOverrides(l, t.Configs)
	if err.failed() {
		return nil, none, err
	}
	partitions, err := c.newPartitions(i, l, t)
	if err.failed() {
		return nil, none, err
	}

	id := c.opts.NewUUID()
	records := make([]image.Record, 0, 1+len(t.Configs)+len(partitions))
	records = append(records, image.Record{Record: &logrecord.TopicRecord{Name: t.Name, TopicId: id}})
	for _, set := range t.Configs {
		if value, ok := overrides[set.Name]; ok { // if a config is repeated, its last value is written once
			records = append(records, configRecord(config.Resource{Type: config.TopicResource, Name: t.Name}, set.Name, &value))
			delete(overrides, set.Name)
		}
	}
	records = c.appendPartitions(records, i, id, partitions)

	result := message.CreatableTopicResult{Name: t.Name, TopicId: id, NumPartitions: int32(len(partitions)),
		ReplicationFactor: int16(len(partitions[0].Replicas))}
	return records, result, apiError{}
}

func effectiveConfigs(l *config.Layers, configs []message.CreatableTopicConfig) (all []message.CreatableTopicConfigs) {
	for _, d := range l.EffectiveTopic(asMap(configs)) {
		all = append(all, message.CreatableTopicConfigs{Name: d.Name, Value: d.Value,
			ReadOnly: d.ReadOnly, ConfigSource: int8(d.Source), IsSensitive: d.Sensitive})
	}
	return all
}

func asMap(configs []message.CreatableTopicConfig) map[string]string {
	m := make(map[string]string, len(configs))
	for _, c := range configs {
		if c.Value != nil {
			m[c.Name] = *c.Value
		}
	}
	return m
}

// newOverrides checks the configs of a new topic.
func newOverrides(l *config.Layers, configs []message.CreatableTopicConfig) (map[string]string, apiError) {
	var null []string
	for _, c := range configs {
		if c.Value == nil {
			null = append(null, c.Name)
		}
	}
	if len(null) > 0 {
		return nil, refuse(errcode.InvalidConfig, "Null value not supported for topic configs: %s", strings.Join(null, ","))
	}
	overrides := asMap(configs)
	if len(overrides) > 0 {
		if err := l.CheckTopic(overrides); err != nil {
			return nil, refuse(errcode.InvalidConfig, "%s", err)
		}
	}
	return overrides, apiError{}
}

// newPartitions returns the partitions of a new topic, from a manual assignment or from the placer.
func (c *Controller) newPartitions(i *image.Image, l *config.Layers, t *message.CreatableTopic) ([]*image.Partition, apiError) {
	if len(t.Assignments) > 0 {
		return assignedPartitions(i, t)
	}
	switch {
	case t.ReplicationFactor < -1 || t.ReplicationFactor == 0:
		return nil, refuse(errcode.InvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.")
	case t.NumPartitions < -1 || t.NumPartitions == 0:
		return nil, refuse(errcode.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	n, factor := int(t.NumPartitions), int(t.ReplicationFactor)
	if n == -1 {
		n = int(l.Int("num.partitions"))
	}
	if factor == -1 {
		factor = int(l.Int("default.replication.factor"))
	}
	return c.placedPartitions(i, 0, n, factor)
}

// maxPartitions is how many partitions Apache Kafka creates in one request, at most.
const maxPartitions = 10_000

// Messages of POLICY_VIOLATION for a request that exceeds a limit. The whole request fails.
const (
	tooManyPartitions = "Excessively large number of partitions per request."
	tooManyMore       = "Excessively large number of additional partitions per request."
	tooManyRecords    = "Unable to perform excessively large batch operation."
)

// failAll returns POLICY_VIOLATION for every topic of the request.
func failAll(r *message.CreateTopicsRequest, why string) Result {
	resp := &message.CreateTopicsResponse{}
	for i := range r.Topics {
		resp.Topics = append(resp.Topics, refusedTopic(r.Topics[i].Name, refuse(errcode.PolicyViolation, "%s", why)))
	}
	return Result{Response: resp}
}

func refusedTopic(name string, e apiError) message.CreatableTopicResult {
	return message.CreatableTopicResult{Name: name, ErrorCode: int16(e.code), ErrorMessage: e.message,
		NumPartitions: -1, ReplicationFactor: -1, Configs: []message.CreatableTopicConfigs{}}
}

// placedPartitions returns n new partitions, numbered from the index from, on brokers that the placer chooses.
func (c *Controller) placedPartitions(i *image.Image, from, n, factor int) ([]*image.Partition, apiError) {
	cannot := func(why string) apiError {
		return refuse(errcode.InvalidReplicationFactor, "Unable to replicate the partition %d time(s): %s", factor, why)
	}
	placer := c.newPlacer(i)
	switch why := placer.check(factor); {
	case why != "" && from > 0:
		return nil, refuse(errcode.InvalidReplicationFactor, "%s", why)
	case why != "":
		return nil, cannot(why)
	}
	partitions := make([]*image.Partition, n)
	for p := range partitions {
		partitions[p] = newPartition(i, int32(from+p), placer.place(factor))
	}
	if slices.Contains(partitions, nil) {
		return nil, cannot("All brokers are currently fenced or in controlled shutdown.")
	}
	return partitions, apiError{}
}

func assignedPartitions(i *image.Image, t *message.CreatableTopic) ([]*image.Partition, apiError) {
	if t.ReplicationFactor != -1 {
		return nil, invalid("A manual partition assignment was specified, but replication factor was not set to -1.")
	}
	if t.NumPartitions != -1 {
		return nil, invalid("A manual partition assignment was specified, but numPartitions was not set to -1.")
	}
	byID := make(map[int32]*image.Partition, len(t.Assignments))
	factor := 0
	for _, a := range t.Assignments {
		if byID[a.PartitionIndex] != nil {
			return nil, refuse(errcode.InvalidReplicaAssignment, "Found multiple manual partition assignments for partition %d", a.PartitionIndex)
		}
		p, err := manualPartition(i, a.PartitionIndex, a.BrokerIds, factor)
		if err.failed() {
			return nil, err
		}
		factor = len(a.BrokerIds)
		byID[a.PartitionIndex] = p
	}
	partitions := make([]*image.Partition, len(byID))
	for n := range partitions {
		partitions[n] = byID[int32(n)]
		if partitions[n] == nil {
			return nil, refuse(errcode.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
	}
	return partitions, apiError{}
}

// manualPartition returns a new partition with a manual assignment; factor 0 accepts any number of replicas.
func manualPartition(i *image.Image, id int32, replicas []int32, factor int) (*image.Partition, apiError) {
	if err := checkAssignment(i, replicas, factor); err.failed() {
		return nil, err
	}
	p := newPartition(i, id, slices.Clone(replicas))
	if p == nil {
		return nil, refuse(errcode.InvalidReplicaAssignment,
			"All brokers specified in the manual partition assignment for partition %d are fenced or in controlled shutdown.", id)
	}
	return p, apiError{}
}

func (c *Controller) appendPartitions(records []image.Record, i *image.Image, topic wire.UUID,
	partitions []*image.Partition) []image.Record {
	version := i.MetadataVersion()
	for _, p := range partitions {
		p.LeaderEpoch = c.opts.Floors.LeaderEpoch
		records = append(records, p.Record(topic, version))
	}
	return records
}
