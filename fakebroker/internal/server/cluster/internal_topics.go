package cluster

import (
	"cmp"
	"log/slog"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/report"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// OffsetsTopic is where the group coordinators keep their state.
const OffsetsTopic = "__consumer_offsets"

const (
	// ShareStateTopic is where the share coordinators keep their state.
	ShareStateTopic = "__share_group_state"
	// ShareFeature enables share groups at level 1, and their dead letters at level 2.
	ShareFeature = "share.version"
)

const (
	// TransactionsTopic is where the transaction coordinators keep their state.
	TransactionsTopic = "__transaction_state"
	// TransactionFeature is the feature whose level selects the transaction protocol.
	TransactionFeature = "transaction.version"
)

// The key types of FindCoordinator.
const (
	GroupKey       int8 = 0
	TransactionKey int8 = 1
	ShareKey       int8 = 2 // group:topicId:partition, from version 6 on
)

// CoordinatorTopic returns the internal topic for a key type of FindCoordinator, or "" for an unknown type.
func CoordinatorTopic(kind int8) string {
	switch kind {
	case GroupKey:
		return OffsetsTopic
	case TransactionKey:
		return TransactionsTopic
	case ShareKey:
		return ShareStateTopic
	}
	return ""
}

// TopicCreator creates topics on demand: internal topics, and others under auto.create.topics.enable.
type TopicCreator struct {
	Metadata   *Metadata
	Controller *channel.Controller
	Logger     *slog.Logger
	Refusals   *report.Refusals // may be nil
}

// Create asks the controller to create topics with the broker's defaults. It calls then after success or failure, and
// only logs errors: the client retries anyway.
func (tc *TopicCreator) Create(names []string, then func()) {
	req := message.NewCreateTopicsRequest()
	for _, name := range names {
		t := message.CreatableTopic{Name: name, NumPartitions: -1, ReplicationFactor: -1}
		tc.configureInternal(&t)
		req.Topics = append(req.Topics, t)
	}
	if len(req.Topics) == 0 {
		then()
		return
	}
	tc.Controller.Submit(req, func(resp message.Response, err error) {
		if err != nil {
			tc.Logger.Warn("topics were not created on demand", "topics", names, "err", err)
		} else {
			for _, t := range resp.(*message.CreateTopicsResponse).Topics {
				tc.noteResult(&t)
			}
		}
		then()
	})
}

func (tc *TopicCreator) noteResult(t *message.CreatableTopicResult) {
	switch code := errcode.Code(t.ErrorCode); code {
	case errcode.None:
		tc.Refusals.AddCreated(t.Name)
	case errcode.TopicAlreadyExists:
	default:
		tc.Logger.Warn("topic was not created on demand", "topic", t.Name, "code", code.Name())
		tc.Refusals.Add(report.Refusal{What: "automatic creation", Subject: "topic " + t.Name, Code: code,
			Why: *cmp.Or(t.ErrorMessage, new(""))})
	}
}

// configureInternal sets the partitions, replication factor and configs of an internal topic from the broker's configs.
// It leaves other topics alone.
func (tc *TopicCreator) configureInternal(t *message.CreatableTopic) {
	c := tc.Metadata.Config()
	shape := func(prefix string, configs ...message.CreatableTopicConfig) {
		t.NumPartitions = int32(c.Int(prefix + "num.partitions"))
		t.ReplicationFactor = int16(c.Int(prefix + "replication.factor"))
		segment := c.Value(prefix + "segment.bytes").Format(config.Int)
		t.Configs = append(configs, setting("segment.bytes", *segment))
	}
	switch t.Name {
	case "__consumer_offsets":
		shape("offsets.topic.", setting("cleanup.policy", "compact"), setting("compression.type", "producer"))
	case "__transaction_state":
		shape("transaction.state.log.", setting("cleanup.policy", "compact"), setting("compression.type", "uncompressed"),
			setting("min.insync.replicas", *c.Value("transaction.state.log.min.isr").Format(config.Int)),
			setting("unclean.leader.election.enable", "false"))
	case "__share_group_state":
		shape("share.coordinator.state.topic.", setting("cleanup.policy", "delete"), setting("retention.ms", "-1"), setting("compression.type", "producer"),
			setting("min.insync.replicas", *c.Value("share.coordinator.state.topic.min.isr").Format(config.Short)))
	}
}

func setting(name, value string) message.CreatableTopicConfig {
	return message.CreatableTopicConfig{Name: name, Value: &value}
}
