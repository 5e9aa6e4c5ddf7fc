package interop

import (
	"testing"

	"github.com/ottla-kafka/ottla/wire/message"
)

// ledByTheFirst is a topic with three replicas whose partitions are all led by broker 1. A conversation has one connection.
func ledByTheFirst(name string, partitions int32) message.CreatableTopic {
	topic := message.CreatableTopic{Name: name, NumPartitions: -1, ReplicationFactor: -1}
	for p := range partitions {
		topic.Assignments = append(topic.Assignments, message.CreatableReplicaAssignment{PartitionIndex: p, BrokerIds: []int32{1, 2, 3}})
	}
	return topic
}

// TestClusterConformance tells the three conformance suites to three nodes of each make. All topics have three replicas, those of the
// coordinators, too.
func TestClusterConformance(t *testing.T) {
	kafka, ottla := startTrio(t, byKafka, steadyNodes...).addr(1), startTrio(t, byOttla, steadyNodes...).addr(1)
	for _, addr := range []string{kafka, ottla} {
		c := newConversation(t, addr)
		c.keeps = true
		c.create("__consumer_offsets", 4, "cleanup.policy", "compact")
		c.create("__transaction_state", 4, "cleanup.policy", "compact")
	}
	t.Run("records", func(t *testing.T) { conform(t, kafka, ottla) })
	t.Run("groups", func(t *testing.T) { conformInGroups(t, kafka, ottla) })
	t.Run("transactions", func(t *testing.T) { converse(t, transactionScenarios, kafka, ottla) })
}
