//go:build explore

package sweep

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

func (g *generator) pickTopic() string {
	g.topic = mostly(g, pick(g, "a", "a", "a", "b", "b", "c"),
		"", "nope", "bad name", "__consumer_offsets", "__cluster_metadata", "a.b", "a_b", ".", strings.Repeat("x", 250))
	return g.topic
}

func (g *generator) pickGroup() string {
	g.group = mostly(g, pick(g, "g", "g", "g", "h"), "", " ", "nope")
	return g.group
}

var configValues = []string{"0", "0", "1", "1", "-1", "2", "100", "1000", "5000", "60000", "1048576", "2147483647",
	"9223372036854775807", "true", "false", "", "compact", "compact,delete", "0.5", "gzip", "zstd", "LogAppendTime",
	"earliest", "by_duration:PT1H", "read_committed", "*", "0:1", "c", "DEBUG", "client_id=.*"}

// text returns the value of a field of type string.
func (g *generator) text(name, parent string) string {
	switch name {
	case "GroupId", "GroupIds", "Groups", "GroupsNames":
		return g.pickGroup()
	case "MemberId":
		return mostly(g, g.member().id, "", "stranger")
	case "CoordinatorKey", "CoordinatorKeys":
		return mostly(g, pick(g, "g", "h", "t", "u"), "", "g:"+g.topicIDs["a"].String()+":0", "g:x:y", "::")
	case "ProtocolType":
		return mostly(g, "consumer", "connect", "")
	case "ServerAssignor":
		return mostly(g, pick(g, "uniform", "range"), "sticky")
	case "ResourceName":
		return g.resourceName()
	case "Value":
		if g.config == config.PerIPOverrides { // the broker would look up a host name
			return pick(g, "127.0.0.1:5", "[::1]:0", "5", "")
		}
		return pick(g, configValues...)
	case "Principal", "PrincipalFilter":
		return mostly(g, pick(g, "User:ann", "User:*", "User:ANONYMOUS"), "ann", "", ":")
	case "Host", "HostFilter":
		return mostly(g, "*", "127.0.0.1", "", "10.0.0.0/8", "x/y")
	case "EntityType":
		return mostly(g, pick(g, "user", "client-id"), "ip", "", "x")
	case "EntityName", "Match":
		return mostly(g, pick(g, "ann", "c", "ANONYMOUS"), "", "<default>", "127.0.0.1")
	case "Feature":
		return pick(g, "group", "transaction", "share", "streams", "metadata", "eligible.leader.replicas", "kraft") + ".version"
	case "StatesFilter", "StateFilters":
		return pick(g, "Stable", "Empty", "Ongoing", "stable", "x")
	case "TypesFilter":
		return pick(g, "classic", "consumer", "share", "Streams", "x")
	case "SubtopologyId":
		return mostly(g, "0", "1", "")
	case "Path":
		return mostly(g, "/kafka-logs", "/nope", "")
	case "ProcessId":
		return pick(g, "p1", "p2")
	}

	switch {
	case name == "TransactionalIdPattern", strings.Contains(name, "Regex"):
		return mostly(g, pick(g, "", "", "a|b", ".*", "[ab]", "t.*"), `\Q`, "(", "a|ab", "(?i)A", "^a$", `\pL+`, "a*?")
	case strings.Contains(name, "TransactionalId"):
		g.txn = mostly(g, pick(g, "t", "t", "u"), "", "nope")
		return g.txn
	case name == "ProtocolName", parent == "Protocols":
		return mostly(g, "range", "roundrobin", "")
	case name == "ConfigurationKeys", parent == "Configs", parent == "TopicConfigs":
		g.config = mostly(g, g.configName(), "nope", "")
		return g.config
	case strings.HasSuffix(name, "PrincipalType"):
		return "User"
	case parent == "Ops":
		return pick(g, "producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate",
			"connection_creation_rate")
	case parent == "Deletions", parent == "Upsertions", parent == "Users":
		return mostly(g, "ann", "", "bob")
	case strings.Contains(name, "Topic"), name == "Name":
		return g.pickTopic()
	}
	return mostly(g, "x", "", "a b")
}

func (g *generator) resourceName() string {
	const aclGroup, aclCluster = 3, 4
	isACL := strings.Contains(g.api, "Acl")
	switch kind := config.ResourceType(g.resource); {
	case isACL && g.resource == aclCluster:
		return "kafka-cluster"
	case g.resource == aclGroup, kind == config.GroupResource:
		return g.pickGroup()
	case kind == config.BrokerResource:
		return mostly(g, pick(g, "1", ""), "9", "x")
	case kind == config.BrokerLoggerResource:
		return "1"
	}
	return g.pickTopic()
}

// configName returns a config of the current resource that a request may change.
func (g *generator) configName() string {
	kind := cmp.Or(config.ResourceType(g.resource), config.TopicResource)
	if kind == config.BrokerLoggerResource {
		return pick(g, "root", "kafka.server")
	}
	for {
		k := pick(g, config.KeysOf(kind).Keys()...)
		if kind != config.BrokerResource || k.UpdateMode != config.ReadOnly {
			return k.Name
		}
	}
}

// number returns the value of a field of a signed integer type.
func (g *generator) number(name, parent string) int64 {
	producer, known := g.producers[g.txn]
	if !known {
		producer = producerID{-1, -1}
	}
	switch name {
	case "Partition", "PartitionIndex", "Partitions", "PartitionIndexes", "Index":
		if strings.HasSuffix(parent, "ChangelogTopics") || parent == "RepartitionSourceTopics" {
			return mostly[int64](g, 0, 3, -1, 5)
		}
		g.partition = mostly(g, pick[int32](g, 0, 0, 1, 2), -1, 3, 99, math.MaxInt32)
		return int64(g.partition)
	case "GenerationId", "GenerationIdOrMemberEpoch", "MemberEpoch":
		epoch := int64(g.member().epoch)
		if strings.HasSuffix(g.api, "GroupHeartbeat") && g.IntN(12) == 0 {
			return pick[int64](g, -1, -1, -2, 0) // leave, or join again
		}
		return mostly(g, epoch, epoch-1, epoch+1, -1, 0)
	case "ProducerId", "V3AndBelowProducerId", "ProducerIdFilters":
		return mostly(g, producer.id, -1, 77)
	case "ProducerEpoch", "V3AndBelowProducerEpoch":
		return int64(mostly(g, producer.epoch, producer.epoch-1, producer.epoch+1, -1))
	case "SessionTimeoutMs", "RebalanceTimeoutMs", "TransactionTimeoutMs":
		return mostly(g, pick[int64](g, 10000, 45000), -1, 0, 1, math.MaxInt32)
	case "TimeoutMs", "MaxWaitMs":
		return mostly(g, pick[int64](g, 10, 500), 0, -1, math.MaxInt32)
	case "MinBytes":
		return mostly[int64](g, 1, 0, -1, math.MaxInt32)
	case "MaxBytes", "PartitionMaxBytes", "MaxRecords", "BatchSize", "ResponsePartitionLimit":
		return mostly(g, pick[int64](g, 1<<20, 500, 2), 0, 1, -1, math.MaxInt32)
	case "Acks":
		return mostly[int64](g, -1, 0, 1, 2)
	case "ReplicaId", "ReplicaEpoch", "LastFetchedEpoch", "LogStartOffset", "NodeId", "RetentionTimeMs":
		return -1
	case "CurrentLeaderEpoch", "CommittedLeaderEpoch", "DurationFilter", "CoordinatorEpoch":
		return mostly[int64](g, -1, 0, 1, 5)
	case "FetchOffset", "Offset", "CommittedOffset", "StartOffset", "FirstOffset", "LastOffset":
		return mostly(g, int64(g.IntN(1+g.IntN(8))), -1, -2, 1000, math.MaxInt64, math.MinInt64)
	case "Timestamp":
		return pick(g, -1, -2, -3, -4, -5, -6, -7, 0, time.Now().UnixMilli()-10_000, math.MaxInt64)
	case "SessionId":
		return int64(pick(g, 0, g.fetchSession.id))
	case "SessionEpoch":
		return int64(pick(g, -1, 0, g.fetchSession.epoch))
	case "ShareSessionEpoch":
		return int64(mostly(g, g.member().sessionEpoch, 0, -1, 9))
	case "AcknowledgeTypes":
		return mostly(g, pick[int64](g, 1, 1, 2, 3), 0, 4)
	}
	return g.adminNumber(name)
}

func (g *generator) adminNumber(name string) int64 {
	switch name {
	case "ResourceType", "ResourceTypes", "ResourceTypeFilter":
		if strings.Contains(g.api, "Acl") {
			g.resource = mostly(g, pick[int8](g, 2, 2, 3, 4, 5), 1, 6, 7, 0)
		} else {
			g.resource = mostly(g, pick[int8](g, 2, 2, 4, 4, 32, 32, 16), 8, 0)
		}
		return int64(g.resource)
	case "ResourcePatternType", "PatternTypeFilter":
		return mostly(g, pick[int64](g, 3, 4), 1, 2)
	case "Operation":
		return mostly(g, int64(2+g.IntN(11)), 1, 13, 14)
	case "PermissionType":
		return mostly(g, pick[int64](g, 3, 3, 2), 1)
	case "ConfigOperation":
		return mostly[int64](g, 0, 1, 2, 3)
	case "NumPartitions", "Count":
		return mostly(g, int64(1+g.IntN(5)), -1, 0, -5)
	case "ReplicationFactor":
		return mostly(g, pick[int64](g, 1, -1), 0, 3, 9)
	case "BrokerIds", "Replicas":
		return mostly(g, int64(1+g.IntN(g.brokers)), -1, 9)
	case "KeyType", "MatchType":
		return mostly(g, pick[int64](g, 0, 1), 2, 3)
	case "Mechanism", "EndpointType", "UpgradeType":
		return mostly[int64](g, 1, 2, 0, 3)
	case "Iterations":
		return mostly[int64](g, 4096, 0, 1<<20)
	case "MaxVersionLevel":
		return pick[int64](g, 0, 0, 1, 2, 20, 29)
	case "IsolationLevel", "ElectionType", "ShareAcquireMode":
		return pick[int64](g, 0, 1)
	}
	return mostly[int64](g, 0, 1, -1, 2)
}

// bytes returns the value of a field of type []byte.
func (g *generator) bytes(name string) []byte {
	switch {
	case name == "Records":
		return g.batch()
	case name == "Metadata":
		version := int16(g.IntN(4))
		s := &message.ConsumerProtocolSubscription{Topics: strings.Fields(pick(g, "a", "a", "a b", "c")), GenerationId: -1}
		b, _ := s.AppendTo(wire.AppendInt16(nil, version), version)
		return mostly(g, b, []byte{}, []byte("{}"))
	case name == "Assignment":
		a := &message.ConsumerProtocolAssignment{AssignedPartitions: []message.ConsumerProtocolAssignmentTopicPartition{
			{Topic: g.pickTopic(), Partitions: []int32{mostly(g, int32(g.IntN(3)), 9)}}}}
		b, _ := a.AppendTo(wire.AppendInt16(nil, 1), 1)
		return mostly(g, b, []byte{}, []byte("{}"))
	case name == "Hmac" && g.hmac != nil:
		return g.hmac
	}
	return mostly(g, []byte("0123456789abcdef0123456789abcdef"), []byte{})
}

func (g *generator) batch() []byte {
	b, count, now := record.NewBuilder(nil), 1+g.IntN(3), time.Now().UnixMilli()
	for range count {
		b.Append(mostly(g, now, -1, 0, now+1e9), mostly(g, []byte(pick(g, "k", "l")), nil), mostly(g, []byte("v"), nil), nil)
	}

	s := record.NoProducer()
	if p, known := g.producers[g.txn]; known && (g.txn != "" || g.IntN(2) == 0) {
		key := fmt.Sprint(p, g.topic, g.partition)
		s.ProducerID, s.ProducerEpoch = p.id, mostly(g, p.epoch, p.epoch-1)
		s.BaseSequence = mostly(g, g.sequences[key], 0, 99)
		s.Transactional = g.txn != ""
		g.sequences[key] += int32(count)
	}
	return b.Seal(s)
}
