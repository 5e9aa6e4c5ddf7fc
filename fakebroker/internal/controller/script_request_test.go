package controller

import (
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// request reads one line of a script.
func (s *script) request(verb string, args []string) message.Request {
	switch verb {
	case "create":
		return s.create(args)
	case "grow":
		return grow(args)
	case "delete":
		r := message.NewDeleteTopicsRequest()
		for _, name := range args {
			if id, ok := strings.CutPrefix(name, "id:"); ok {
				r.Topics = append(r.Topics, message.DeleteTopicState{TopicId: s.topicID(id)})
				continue
			}
			r.Topics = append(r.Topics, message.DeleteTopicState{Name: &name})
		}
		return r
	case "set", "del", "append", "subtract":
		return incremental(verb, args)
	case "replace":
		r := message.NewAlterConfigsRequest()
		res := message.AlterConfigsRequestAlterConfigsResource{ResourceType: resourceType(args[0]), ResourceName: resourceName(args[1])}
		for _, kv := range args[2:] {
			k, v, _ := strings.Cut(kv, "=")
			res.Configs = append(res.Configs, message.AlterConfigsRequestAlterableConfig{Name: k, Value: &v})
		}
		r.Resources = append(r.Resources, res)
		return r
	case "feature":
		return feature(args)
	case "isr":
		return s.alterPartition(args)
	case "elect":
		return elect(args)
	case "move", "cancel":
		return move(args)
	}
	id := number(args[0])
	switch verb {
	case "lose":
		r := s.heartbeat(id)
		for _, n := range args[1:] {
			r.OfflineLogDirs = append(r.OfflineLogDirs, logDir(id, int(number(n))))
		}
		return r
	case "assign":
		return s.assign(id, logDir(id, int(number(args[1]))), args[2:])
	}
	r := s.brokerRequest(verb, id)
	if reg, ok := r.(*message.BrokerRegistrationRequest); ok && len(args) > 1 {
		reg.LogDirs = nil
		for _, n := range args[1:] {
			reg.LogDirs = append(reg.LogDirs, logDir(id, int(number(n))))
		}
	}
	return r
}

func (s *script) assign(broker int32, dir wire.UUID, partitions []string) message.Request {
	d := message.AssignReplicasToDirsRequestDirectoryData{Id: dir}
	for _, tp := range partitions {
		topic, partition, _ := strings.Cut(tp, ":")
		d.Topics = append(d.Topics, message.AssignReplicasToDirsRequestTopicData{TopicId: s.topicID(topic),
			Partitions: []message.AssignReplicasToDirsRequestPartitionData{{PartitionIndex: number(partition)}}})
	}
	return &message.AssignReplicasToDirsRequest{BrokerId: broker, BrokerEpoch: s.img.Broker(broker).Epoch,
		Directories: []message.AssignReplicasToDirsRequestDirectoryData{d}}
}

// alterPartition proposes an ISR as the partition's leader would.
func (s *script) alterPartition(args []string) message.Request {
	topic, partition, _ := strings.Cut(args[0], ":")
	t := s.img.Topic(topic)
	p := t.Partition(number(partition))
	requested := message.AlterPartitionRequestPartitionData{PartitionIndex: p.ID, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch}
	if len(args) > 2 {
		requested.LeaderRecoveryState = recovering
	}
	for _, id := range lists(args[1])[0] {
		requested.NewIsrWithEpochs = append(requested.NewIsrWithEpochs, message.BrokerState{BrokerId: id, BrokerEpoch: s.img.Broker(id).Epoch})
	}
	return &message.AlterPartitionRequest{BrokerId: p.Leader, BrokerEpoch: s.img.Broker(p.Leader).Epoch,
		Topics: []message.AlterPartitionRequestTopicData{{TopicId: t.ID, Partitions: []message.AlterPartitionRequestPartitionData{requested}}}}
}

func elect(args []string) message.Request {
	r := &message.ElectLeadersRequest{ElectionType: map[string]int8{"preferred": electPreferred, "unclean": electUnclean}[args[0]]}
	for _, tp := range args[1:] {
		topic, partition, _ := strings.Cut(tp, ":")
		r.TopicPartitions = append(r.TopicPartitions, message.ElectLeadersRequestTopicPartitions{Topic: topic, Partitions: []int32{number(partition)}})
	}
	return r
}

func move(args []string) message.Request {
	topic, partition, _ := strings.Cut(args[0], ":")
	p := message.ReassignablePartition{PartitionIndex: number(partition)}
	if len(args) > 1 {
		p.Replicas = lists(args[1])[0]
	}
	return &message.AlterPartitionReassignmentsRequest{AllowReplicationFactorChange: len(args) < 3,
		Topics: []message.ReassignableTopic{{Name: topic, Partitions: []message.ReassignablePartition{p}}}}
}

func (s *script) brokerRequest(verb string, id int32) message.Request {
	switch verb {
	case "ids":
		return &message.AllocateProducerIdsRequest{BrokerId: id, BrokerEpoch: s.img.Broker(id).Epoch}
	case "unregister":
		return &message.UnregisterBrokerRequest{BrokerId: id}
	case "clean":
		return s.registration(id, s.img.Broker(id).Epoch)
	case "unclean":
		return s.registration(id, -1)
	}
	r := s.heartbeat(id)
	switch verb {
	case "fence":
		r.WantFence = true
	case "stop":
		r.WantShutDown = true
	case "unfence":
	case "behind":
		r.CurrentMetadataOffset = 0
	case "stale":
		r.BrokerEpoch--
	default:
		s.t.Fatalf("unknown request %q", verb)
	}
	return r
}

func (s *script) topicID(name string) wire.UUID {
	if t := s.img.Topic(name); t != nil {
		return t.ID
	}
	return wire.UUID{15: 0x99}
}

func (s *script) create(args []string) message.Request {
	r := message.NewCreateTopicsRequest()
	var t *message.CreatableTopic
	for i, a := range args {
		k, v, ok := strings.Cut(a, "=")
		switch {
		case a == "validate":
			r.ValidateOnly = true
		case a == "+":
			t = nil
		case t == nil:
			r.Topics = append(r.Topics, message.CreatableTopic{Name: strings.Trim(a, `"`), NumPartitions: -1, ReplicationFactor: -1})
			t = &r.Topics[len(r.Topics)-1]
		case k == "partitions":
			t.NumPartitions = number(v)
		case k == "rf":
			t.ReplicationFactor = int16(number(v))
		case k == "assign":
			for p, ids := range lists(v) {
				t.Assignments = append(t.Assignments, message.CreatableReplicaAssignment{PartitionIndex: int32(p), BrokerIds: ids})
			}
		case ok:
			t.Configs = append(t.Configs, message.CreatableTopicConfig{Name: k, Value: &v})
		default:
			s.t.Fatalf("argument %d of create: %q", i, a)
		}
	}
	return r
}

func grow(args []string) message.Request {
	r := message.NewCreatePartitionsRequest()
	t := message.CreatePartitionsTopic{Name: args[0]}
	for _, a := range args[1:] {
		k, v, _ := strings.Cut(a, "=")
		switch k {
		case "count":
			t.Count = number(v)
		case "assign":
			for _, ids := range lists(v) {
				t.Assignments = append(t.Assignments, message.CreatePartitionsAssignment{BrokerIds: ids})
			}
		case "validate":
			r.ValidateOnly = true
		}
	}
	r.Topics = append(r.Topics, t)
	return r
}

func incremental(verb string, args []string) message.Request {
	op := map[string]int8{"set": opSet, "del": opDelete, "append": opAppend, "subtract": opSubtract}[verb]
	r := message.NewIncrementalAlterConfigsRequest()
	res := message.IncrementalAlterConfigsRequestAlterConfigsResource{ResourceType: resourceType(args[0]), ResourceName: resourceName(args[1])}
	for _, kv := range args[2:] {
		if kv == "validate" {
			r.ValidateOnly = true
			continue
		}
		k, v, _ := strings.Cut(kv, "=")
		c := message.IncrementalAlterConfigsRequestAlterableConfig{Name: k, ConfigOperation: op, Value: &v}
		if op == opDelete {
			c.Value = nil
		}
		res.Configs = append(res.Configs, c)
	}
	r.Resources = append(r.Resources, res)
	return r
}

func feature(args []string) message.Request {
	r := message.NewUpdateFeaturesRequest()
	u := message.FeatureUpdateKey{Feature: args[0], MaxVersionLevel: int16(number(args[1])), UpgradeType: upgradeOnly}
	if len(args) > 2 {
		u.UpgradeType = map[string]int8{"safe": safeDowngrade, "unsafe": unsafeDowngrade}[args[2]]
	}
	r.FeatureUpdates = append(r.FeatureUpdates, u)
	return r
}

func resourceType(s string) int8 {
	return map[string]int8{"topic": 2, "broker": 4, "metrics": 16, "group": 32}[s]
}

func resourceName(s string) string { return strings.Trim(s, `"`) }

func number(s string) int32 {
	n, err := strconv.ParseInt(s, 10, 32)
	if err != nil {
		panic(err)
	}
	return int32(n)
}

// lists reads 1,2;2,3.
func lists(s string) (all [][]int32) {
	for _, one := range strings.Split(s, ";") {
		var ids []int32
		for _, id := range strings.Split(one, ",") {
			if id != "" {
				ids = append(ids, number(id))
			}
		}
		all = append(all, ids)
	}
	return all
}
